{{- if or .Values.apply.content .Values.apply.file }}
{{- $content := deepCopy (.Values.apply.content | default dict) }}
{{- include "ottla.restoreLongs" (list $content "apply.content") -}}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "ottla.metadata" (list . "-apply") | nindent 2 }}
# Binary, so that a file keeps its encoding.
binaryData:
  cluster.yaml: {{ .Values.apply.file | default (toYaml $content) | b64enc | quote }}

{{- $args := list "apply" "/etc/ottla/apply/cluster.yaml" "--yes" }}
{{- with .Values.apply.allow }}{{ $args = append $args (print "--allow=" (join "," .)) }}{{ end }}
{{- if .Values.apply.setPasswords }}{{ $args = append $args "--set-passwords" }}{{ end }}

{{- $volumes := list (dict "name" "apply" "configMap" (dict "name" (print (include "ottla.name" .) "-apply"))) }}
{{- $mounts := list (dict "name" "apply" "mountPath" "/etc/ottla/apply") }}
{{- range $index, $secret := .Values.apply.secrets }}
  {{- $name := print "secret-" $index }}
  {{- $volumes = append $volumes (dict "name" $name "secret" (dict "secretName" $secret "defaultMode" 0440)) }}
  {{- $mounts = append $mounts (dict "name" $name "mountPath" (print "/etc/ottla/secrets/" $secret)) }}
{{- end }}

{{- $job := dict "root" . "name" "apply" "args" $args "volumes" $volumes "mounts" $mounts }}
{{- /* Without --wait, Helm runs the hook while pods start. If none does, a node that is down must not delay it. */}}
{{- $live := include "ottla.live" . | fromYaml }}
{{- if not (and $live.isServing $live.keepsPods (ge (int $live.pods) (int .Values.replicas))) }}
  {{- $_ := set $job "before" (list "cluster" "wait" "--allow-outage") }}
{{- end }}
{{- /* The weight puts it after the removal of nodes. */}}
{{- include "ottla.hook" (merge $job (dict "events" "post-install,post-upgrade" "weight" 1 "retries" 2)) }}
{{- end }}
