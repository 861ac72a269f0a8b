{{/*
What the release runs before this change, as YAML. It is empty for an installation, and under `helm template`.
*/}}
{{- define "ottla.live" -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (include "ottla.name" .) }}
{{- $annotations := .metadata.annotations | default dict }}
pods: {{ .spec.replicas }}
{{- /* The nodes of pods that `kubectl scale` has stopped still have their partitions. */}}
nodes: {{ max .spec.replicas (get $annotations "ottla/replicas") }}
isServing: {{ not (empty .status.readyReplicas) }}
keepsPods: {{ eq (get $annotations "ottla/pod") (include "ottla.nodePodChecksum" $) }}
{{- end }}
{{- end }}

{{/* The name of the first claim beyond `replicas`, if it exists. The cluster has then been larger. */}}
{{- define "ottla.spareClaim" -}}
{{- $name := printf "data-%s-%d" (include "ottla.name" .) (int .Values.replicas) }}
{{- if lookup "v1" "PersistentVolumeClaim" .Release.Namespace $name }}{{ $name }}{{ end }}
{{- end }}
