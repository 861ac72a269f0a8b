apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "ottla.metadata" (list . "") | nindent 2 }}
data:
  external.properties: |
    # The address of each pod for clients outside Kubernetes.
    {{- if .Values.external.enabled }}
    {{- range until (int .Values.replicas) }}
    host.{{ . }}={{ include "ottla.externalHost" (list $ .) }}
    port.{{ . }}={{ include "ottla.externalPort" (list $ .) }}
    {{- end }}
    {{- end }}
