{{- $profile := dict "bootstrap" (include "ottla.bootstrap" .) "tls" (not (empty .Values.tls.secret)) }}
{{- if .Values.tls.secret }}{{ $_ := set $profile "ca" "/etc/ottla/tls/ca.crt" }}{{ end }}
{{- if .Values.auth.secret }}{{ $_ := set $profile "user" .Values.auth.user }}{{ end -}}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "ottla.metadata" (list . "") | nindent 2 }}
data:
  profile.json: {{ toJson $profile | quote }}
  external.properties: |
    # The address of each pod for clients outside Kubernetes.
    {{- if .Values.external.enabled }}
    {{- range until (int .Values.replicas) }}
    host.{{ . }}={{ include "ottla.externalHost" (list $ .) }}
    port.{{ . }}={{ include "ottla.externalPort" (list $ .) }}
    {{- end }}
    {{- end }}
