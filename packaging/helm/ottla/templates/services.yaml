# The address for the first connection of clients.
apiVersion: v1
kind: Service
metadata:
  {{- include "ottla.metadata" (list . "") | nindent 2 }}
spec:
  selector:
    {{- include "ottla.nodeLabels" . | nindent 4 }}
  ports:
    - {name: kafka, port: 9092, targetPort: kafka}
    {{- if .Values.console.enabled }}
    {{- /* Ingress controllers take the protocol from the name or from appProtocol. */}}
    {{- $scheme := empty .Values.tls.secret | ternary "http" "https" }}
    - {name: {{ $scheme }}, appProtocol: {{ $scheme }}, port: 9080, targetPort: console}
    {{- end }}
---
# The names of the pods.
apiVersion: v1
kind: Service
metadata:
  {{- include "ottla.metadata" (list . "-nodes") | nindent 2 }}
spec:
  clusterIP: None
  # Nodes must find each other to become ready, and a node can lead partitions before it is ready.
  publishNotReadyAddresses: true
  selector:
    {{- include "ottla.nodeLabels" . | nindent 4 }}
  ports:
    - {name: kafka, port: 9092, targetPort: kafka}
