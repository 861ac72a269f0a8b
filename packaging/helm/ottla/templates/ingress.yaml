{{- $ingress := .Values.console.ingress }}
{{- if $ingress.host }}
{{- $scheme := empty .Values.tls.secret | ternary "HTTP" "HTTPS" -}}
{{- $defaults := dict "nginx.ingress.kubernetes.io/backend-protocol" $scheme -}}
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  {{- include "ottla.metadata" (list . "") | nindent 2 }}
  annotations: {{ mergeOverwrite $defaults $ingress.annotations | toJson }}
spec:
  {{- with $ingress.className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  {{- with $ingress.tlsSecret }}
  tls:
    - {hosts: [{{ quote $ingress.host }}], secretName: {{ quote . }}}
  {{- end }}
  rules:
    - host: {{ quote $ingress.host }}
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service: {name: {{ include "ottla.name" . }}, port: {number: 9080}}
{{- end }}
