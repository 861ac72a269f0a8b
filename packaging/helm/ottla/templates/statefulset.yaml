apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "ottla.metadata" (list . "") | nindent 2 }}
  annotations:
    ottla/protocol: {{ include "ottla.protocol" . }}
    ottla/pod: {{ include "ottla.nodePodChecksum" . | quote }}
    # `kubectl scale` changes only the number below.
    ottla/replicas: {{ quote .Values.replicas }}
    ottla/storage: {{ toJson .Values.storage | quote }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ include "ottla.name" . }}-nodes
  # No pod becomes ready without a majority of the controllers.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      {{- include "ottla.nodeLabels" . | nindent 6 }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.storage.size }}}
  template:
    {{- include "ottla.nodePod" . | nindent 4 }}
