{{- define "ottla.name" -}}
{{ .Release.Name }}{{ if not (contains "ottla" .Release.Name) }}-ottla{{ end }}
{{- end }}

{{/* The name of the Service for clients, which resolves in all namespaces. */}}
{{- define "ottla.serviceHost" -}}
{{ include "ottla.name" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* The domain in which each pod has its name. */}}
{{- define "ottla.podDomain" -}}
{{ include "ottla.name" . }}-nodes.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* The controllers are the first three pods. So scaling neither stops one nor changes the settings of any pod. */}}
{{- define "ottla.voters" -}}
{{- range $index := until (int (min 3 .Values.replicas)) -}}
{{ if $index }},{{ end }}{{ $index }}@{{ include "ottla.name" $ }}-{{ $index }}.{{ include "ottla.podDomain" $ }}:9092
{{- end }}
{{- end }}

{{- define "ottla.bootstrap" -}}
{{ regexReplaceAll "[0-9]@" (include "ottla.voters" .) "" }}
{{- end }}

{{- define "ottla.protocol" -}}
{{ if .Values.auth.secret }}SASL_{{ end }}{{ if .Values.tls.secret }}SSL{{ else }}PLAINTEXT{{ end }}
{{- end }}

{{- define "ottla.labels" -}}
app.kubernetes.io/name: ottla
app.kubernetes.io/instance: {{ quote .Release.Name }}
{{- end }}

{{/* The labels of the nodes' pods. The pods of jobs must count neither for Services nor for the budget. */}}
{{- define "ottla.nodeLabels" -}}
{{ include "ottla.labels" . }}
app.kubernetes.io/component: node
{{- end }}

{{/* The metadata of an object. Takes a list: the root context, and the suffix of the name. */}}
{{- define "ottla.metadata" -}}
{{- $root := first . -}}
name: {{ include "ottla.name" $root }}{{ last . }}
namespace: {{ quote $root.Release.Namespace }}
labels:
  {{- include "ottla.labels" $root | nindent 2 }}
  app.kubernetes.io/version: {{ quote $root.Chart.AppVersion }}
{{- end }}

{{/* The host of a pod for outside clients; empty for its machine's. Takes a list: the root context, an index. */}}
{{- define "ottla.externalHost" -}}
{{- $external := (first .).Values.external }}
{{- if $external.hosts }}
  {{- if lt (len $external.hosts) (int (first .).Values.replicas) }}
    {{- fail "external.hosts needs a host for each pod" }}
  {{- end }}
  {{- index $external.hosts (last .) }}
{{- else if $external.domain }}
  {{- include "ottla.name" (first .) }}-{{ last . }}.{{ $external.domain }}
{{- end }}
{{- end }}

{{/* The port of a pod for outside clients. Takes a list: the root context, an index. */}}
{{- define "ottla.externalPort" -}}
{{- $external := (first .).Values.external }}
{{- eq $external.type "NodePort" | ternary (add $external.firstNodePort (last .)) 9094 }}
{{- end }}
