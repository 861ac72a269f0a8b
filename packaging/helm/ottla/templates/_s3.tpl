{{/* The value `tier.url`. */}}
{{- define "ottla.tierUrl" -}}
{{ .Values.tier.url | default "" }}
{{- end }}

{{/*
What a pod needs to reach a store: `serviceAccount`, `env`, `mounts` and `volumes`; nothing unless the store is a
bucket. Takes a list: the root context, the store's URL.
*/}}
{{- define "ottla.s3Access" -}}
{{- if hasPrefix "s3://" (last .) }}
{{- with (first .).Values.s3 }}
serviceAccount: {{ quote .serviceAccount }}
env:
  {{- with .endpoint }}
  - {name: AWS_ENDPOINT_URL_S3, value: {{ quote . }}}
  {{- end }}
  {{- with .region }}
  - {name: AWS_REGION, value: {{ quote . }}}
  {{- end }}
  {{- with $secret := .secret }}
  {{- range list "AWS_ACCESS_KEY_ID" "AWS_SECRET_ACCESS_KEY" }}
  - {name: {{ . }}, valueFrom: {secretKeyRef: {name: {{ quote $secret }}, key: {{ . }}}}}
  {{- end }}
  {{- end }}
  {{- if .metadataService }}
  - {name: OTTLA_S3_METADATA_SERVICE, value: "true"}
  {{- end }}
{{- with .caSecret }}
  - {name: AWS_CA_BUNDLE, value: /etc/ottla/s3/ca.crt}
mounts:
  - {name: s3-ca, mountPath: /etc/ottla/s3, readOnly: true}
volumes:
  - {name: s3-ca, secret: {secretName: {{ quote . }}, items: [{key: ca.crt, path: ca.crt}]}}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
