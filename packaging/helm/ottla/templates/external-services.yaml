{{- if .Values.external.enabled }}
{{- range $index := until (int .Values.replicas) }}
{{- $pod := printf "%s-%d" (include "ottla.name" $) $index }}
{{- $host := include "ottla.externalHost" (list $ $index) }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "ottla.metadata" (list $ (printf "-%d-external" $index)) | nindent 2 }}
  annotations: {{ toJson $.Values.external.annotations | replace "{pod}" $pod | replace "{host}" $host }}
spec:
  type: {{ $.Values.external.type }}
  # A node can lead partitions before it is ready.
  publishNotReadyAddresses: true
  {{- with $.Values.external.sourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  selector:
    statefulset.kubernetes.io/pod-name: {{ $pod }}
  ports:
    - name: kafka
      port: 9094
      targetPort: external
      {{- if eq $.Values.external.type "NodePort" }}
      nodePort: {{ include "ottla.externalPort" (list $ $index) }}
      {{- end }}
{{- end }}
{{- end }}
