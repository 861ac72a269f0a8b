{{- /* Refuses values that the schema can't judge, before anything changes. Renders nothing. */}}
{{- $name := include "ottla.name" . }}
{{- $protocol := include "ottla.protocol" . }}
{{- if not (regexMatch "^[a-z][-a-z0-9]{0,44}$" $name) }}
  {{- fail (printf "the name %s must begin with a letter, and have no dot and at most 45 characters" $name) }}
{{- end }}
{{- if eq (int .Values.replicas) 2 }}
  {{- fail "replicas: two nodes survive no failure; choose 3 or more, or 1 for a trial" }}
{{- end }}

{{- range $key, $part := dict "console" .Values.console "external" .Values.external }}
  {{- if and $part.enabled (ne $protocol "SASL_SSL") (not $part.allowInsecure) }}
    {{- fail (printf "%s.enabled needs tls.secret and auth.secret, or %s.allowInsecure=true" $key $key) }}
  {{- end }}
{{- end }}
{{- if and .Values.console.ingress.host (not .Values.console.enabled) }}
  {{- fail "console.ingress.host needs console.enabled=true" }}
{{- end }}
{{- if and .Values.auth.superUsers (not .Values.auth.secret) }}
  {{- fail "auth.superUsers needs auth.secret" }}
{{- end }}
{{- if and .Values.apply.content .Values.apply.file }}
  {{- fail "set only one of apply.content and apply.file" }}
{{- end }}

{{- $tier := include "ottla.tierUrl" . }}
{{- $s3 := .Values.s3 | default dict }}
{{- $hasCredentials := or $s3.secret $s3.serviceAccount $s3.metadataService }}
{{- with .Values.backup }}
  {{- if and .url (or .claim .directory) }}
    {{- fail "backup.url replaces backup.claim and backup.directory, so remove them" }}
  {{- else if and .url (not $hasCredentials) }}
    {{- fail "backup.url needs s3.secret, s3.serviceAccount or s3.metadataService" }}
  {{- else if and .url (eq (trimSuffix "/" (toString .url)) (trimSuffix "/" $tier)) }}
    {{- fail "backup.url must differ from tier.url" }}
  {{- end }}
{{- end }}
{{- if and (hasPrefix "s3://" $tier) (not $hasCredentials) (not .Values.extraEnv) }}
  {{- fail "tier.url needs s3.secret, s3.serviceAccount, s3.metadataService, or credentials in extraEnv" }}
{{- else if and (hasPrefix "file://" $tier) (not .Values.extraVolumeMounts) }}
  {{- fail "a directory as tier.url needs a volume in extraVolumeMounts that all pods share" }}
{{- else if and $hasCredentials (not .Values.backup.url) (not (hasPrefix "s3://" $tier)) }}
  {{- fail "s3 has no effect without a bucket in tier.url or backup.url" }}
{{- end }}

{{- with .Values.external }}
  {{- if and .domain .hosts }}
    {{- fail "set only one of external.domain and external.hosts" }}
  {{- else if and .enabled (eq .type "LoadBalancer") (not .domain) (not .hosts) }}
    {{- fail "external.type=LoadBalancer needs external.domain or external.hosts" }}
  {{- else if and .sourceRanges (eq .type "NodePort") }}
    {{- fail "external.sourceRanges needs external.type=LoadBalancer" }}
  {{- end }}
{{- end }}

{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
  {{- $running := dig "metadata" "annotations" "ottla/protocol" $protocol . }}
  {{- if ne $running $protocol }}
    {{- $remedy := "Pass the earlier tls and auth values; or uninstall and install again, which keeps the data" }}
    {{- fail (printf "the nodes use %s, and one with %s could not reach them. %s" $running $protocol $remedy) }}
  {{- end }}
  {{- if and (gt (int (include "ottla.live" $ | fromYaml).nodes) 1) (eq (int $.Values.replicas) 1) }}
    {{- fail "replicas: a cluster can't shrink below 3, because its first three pods are the controllers" }}
  {{- end }}
  {{- /* Kubernetes would refuse this too, but only after the hooks have run. */}}
  {{- $storage := dig "metadata" "annotations" "ottla/storage" "" . }}
  {{- if and $storage (ne $storage (toJson $.Values.storage)) }}
    {{- fail (printf "storage must stay %s, because a StatefulSet can't change it; resize the claims" $storage) }}
  {{- end }}
{{- end }}
