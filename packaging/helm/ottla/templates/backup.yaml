{{- if or .Values.backup.claim .Values.backup.url }}
{{- $directory := .Values.backup.directory | default (include "ottla.name" .) }}
{{- $place := .Values.backup.url | default (print "/backup/" $directory) }}
{{- $job := dict "root" . "name" "backup" "args" (concat (list "backup" $place) .Values.backup.args) }}
{{- $job = merge $job (include "ottla.s3Access" (list . $place) | fromYaml) }}
{{- with .Values.backup.claim }}
  {{- $_ := set $job "volumes" (list (dict "name" "backup" "persistentVolumeClaim" (dict "claimName" .))) }}
  {{- $_ := set $job "mounts" (list (dict "name" "backup" "mountPath" "/backup")) }}
{{- end -}}
apiVersion: batch/v1
kind: CronJob
metadata:
  {{- include "ottla.metadata" (list . "-backup") | nindent 2 }}
spec:
  schedule: {{ quote .Values.backup.schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      template:
        {{- include "ottla.jobPod" $job | nindent 8 }}
{{- end }}
