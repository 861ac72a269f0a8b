{{- if .Values.backup.claim }}
{{- $directory := .Values.backup.directory | default (include "ottla.name" .) }}
{{- $args := concat (list "backup" (print "/backup/" $directory)) .Values.backup.args }}
{{- $volumes := list (dict "name" "backup" "persistentVolumeClaim" (dict "claimName" .Values.backup.claim)) }}
{{- $mounts := list (dict "name" "backup" "mountPath" "/backup") }}
{{- $job := dict "root" . "name" "backup" "args" $args "volumes" $volumes "mounts" $mounts -}}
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
