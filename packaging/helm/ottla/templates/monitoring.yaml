{{- $metadata := merge (include "ottla.metadata" (list . "") | fromYaml) (dict "labels" .Values.metrics.labels) }}
{{- if .Values.metrics.podMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
# The job is named NAMESPACE/NAME. The alert rules need a job for each cluster, with "ottla" in its name.
metadata:
  {{- toYaml $metadata | nindent 2 }}
spec:
  selector:
    matchLabels:
      {{- include "ottla.nodeLabels" . | nindent 6 }}
  podMetricsEndpoints:
    - port: metrics
      relabelings:
        # The default is the pod's address, which changes with each restart.
        - {action: replace, sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance}
{{- end }}
{{- if .Values.metrics.alertRules }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- toYaml $metadata | nindent 2 }}
spec:
  {{- .Files.Get "files/alerts.yml" | nindent 2 }}
{{- end }}
{{- if .Values.metrics.recordingRules }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- merge (dict "name" (print $metadata.name "-recording")) $metadata | toYaml | nindent 2 }}
spec:
  {{- .Files.Get "files/recording-rules.yml" | nindent 2 }}
{{- end }}
