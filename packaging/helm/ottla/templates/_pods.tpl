{{/* The fields that all pods have. */}}
{{- define "ottla.pod" -}}
automountServiceAccountToken: false
{{- /* A Service named `kafka` would add variables that look like settings. */}}
enableServiceLinks: false
securityContext: {{ toJson .Values.podSecurityContext }}
{{- with .Values.nodeSelector }}
nodeSelector: {{ toJson . }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{ toJson . }}
{{- end }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- end }}

{{/* The fields that all containers have. */}}
{{- define "ottla.container" -}}
image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{/* The options with which nodes and jobs connect to nodes. */}}
{{- define "ottla.credentialArgs" -}}
{{- if .Values.tls.secret }}
- --ca=/etc/ottla/tls/ca.crt
{{- end }}
{{- if .Values.auth.secret }}
- {{ print "--as=" .Values.auth.user | quote }}
- --password-file=/etc/ottla/auth/password
{{- end }}
{{- end }}

{{- define "ottla.credentialMounts" -}}
{{- if .Values.tls.secret }}
- {name: tls, mountPath: /etc/ottla/tls, readOnly: true}
{{- end }}
{{- if .Values.auth.secret }}
- {name: auth, mountPath: /etc/ottla/auth, readOnly: true}
{{- end }}
{{- end }}

{{/* Takes a list: the root context, then the keys of the TLS Secret. A missing key shows in the pod's events. */}}
{{- define "ottla.credentialVolumes" -}}
{{- with (first .).Values.tls.secret }}
- name: tls
  secret:
    secretName: {{ quote . }}
    defaultMode: 0440
    items:
      {{- range rest $ }}
      - {key: {{ . }}, path: {{ . }}}
      {{- end }}
{{- end }}
{{- with (first .).Values.auth.secret }}
- name: auth
  secret: {secretName: {{ quote . }}, defaultMode: 0440, items: [{key: password, path: password}]}
{{- end }}
{{- end }}

{{/*
The pod template of a job that runs `ottla` against the cluster. Takes a dict with `root`, `name` and `args`, and
optionally `serviceAccount`, `env`, `volumes`, `mounts`, `script`: a shell script that gets the arguments instead, and
`before`: the arguments of a command that must succeed first.
*/}}
{{- define "ottla.jobPod" -}}
{{- $labels := set (include "ottla.labels" .root | fromYaml) "app.kubernetes.io/component" .name -}}
metadata:
  labels: {{ merge $labels .root.Values.podLabels | toJson }}
spec:
  {{- include "ottla.pod" .root | nindent 2 }}
  restartPolicy: Never
  {{- with .serviceAccount }}
  serviceAccountName: {{ quote . }}
  {{- end }}
  {{- if .before }}
  initContainers:
    {{- include "ottla.jobContainer" (dict "root" .root "name" "before" "args" .before) | nindent 4 }}
  {{- end }}
  containers:
    {{- include "ottla.jobContainer" . | nindent 4 }}
  volumes:
    {{- include "ottla.credentialVolumes" (list .root "ca.crt") | indent 4 }}
    {{- with .volumes }}{{ toYaml . | nindent 4 }}{{ end }}
{{- end }}

{{- define "ottla.jobContainer" -}}
- name: {{ .name }}
  {{- include "ottla.container" .root | nindent 2 }}
  {{- if .script }}
  {{- /* Kubernetes would expand $(NAME), and a checkout on Windows may have CRLF. */}}
  command: [sh, -c, {{ .script | replace "$" "$$" | replace "\r" "" | quote }}, {{ .name }}]
  {{- end }}
  args:
    {{- toStrings .args | toYaml | nindent 4 }}
    - --bootstrap={{ include "ottla.bootstrap" .root }}
    - --log-format=text
    {{- include "ottla.credentialArgs" .root | indent 4 }}
  {{- with .env }}
  env: {{- toYaml . | nindent 4 }}
  {{- end }}
  resources: {{ toJson .root.Values.jobs.resources }}
  volumeMounts:
    {{- include "ottla.credentialMounts" .root | indent 4 }}
    {{- with .mounts }}{{ toYaml . | nindent 4 }}{{ end }}
{{- end }}

{{/* A Job that Helm runs. Takes the dict of ottla.jobPod with `events`, and optionally `retries` and `weight`. */}}
{{- define "ottla.hook" }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "ottla.metadata" (list .root (print "-" .name)) | nindent 2 }}
  annotations:
    helm.sh/hook: {{ .events }}
    helm.sh/hook-weight: {{ .weight | default 0 | quote }}
    helm.sh/hook-delete-policy: before-hook-creation
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: {{ .retries | default 0 }}
  # A drain can take hours, and all hooks can be repeated. So an eviction is no failure.
  podFailurePolicy:
    rules: [{action: Ignore, onPodConditions: [{type: DisruptionTarget, status: "True"}]}]
  ttlSecondsAfterFinished: 86400
  template:
    {{- include "ottla.jobPod" . | nindent 4 }}
{{- end }}
