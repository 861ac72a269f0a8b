{{/* The broker configs that follow from other values, and that `config` must not set. Kubernetes fills in $(NAME). */}}
{{- define "ottla.ownSettings" -}}
{{- $internal := printf "INTERNAL://$(POD_NAME).%s:9092" (include "ottla.podDomain" .) }}
{{- /* With a fixed id, a pod that has lost its volume takes its old place. */}}
node.id: $(POD_INDEX)
{{- /* Not the mount point, which has lost+found, and which --rejoin could not rename. */}}
log.dirs: /var/lib/ottla/data
controller.quorum.voters: {{ include "ottla.voters" . | quote }}
inter.broker.listener.name: INTERNAL
{{- if .Values.external.enabled }}
{{- $host := "${file:/etc/ottla/chart/external.properties:host.$(POD_INDEX)}" }}
{{- $port := replace ":host." ":port." $host }}
{{- if not (include "ottla.externalHost" (list . 0)) }}{{ $host = "$(HOST_IP)" }}{{ end }}
listeners: INTERNAL://:9092,EXTERNAL://:9094
advertised.listeners: {{ $internal }},EXTERNAL://{{ $host }}:{{ $port }}
listener.security.protocol.map: INTERNAL:PLAINTEXT,EXTERNAL:PLAINTEXT
{{- else }}
listeners: INTERNAL://:9092
advertised.listeners: {{ $internal }}
listener.security.protocol.map: INTERNAL:PLAINTEXT
{{- end }}
config.providers: env,file,dir
{{- if .Values.tls.secret }}
ssl.truststore.location: /etc/ottla/tls/ca.crt
{{- end }}
{{- if .Values.auth.secret }}
super.users: {{ prepend .Values.auth.superUsers .Values.auth.user | join ";User:" | print "User:" | quote }}
{{- end }}
{{- with include "ottla.tierUrl" . }}
ottla.tier.url: {{ quote . }}
{{- end }}
{{- if .Values.racks.fromZones }}
broker.rack: $(ZONE)
{{- end }}
{{- if .Values.console.enabled }}
ottla.console.address: 0.0.0.0:9080
ottla.console.listener.name: INTERNAL
ottla.console.allow.insecure: {{ .Values.console.allowInsecure }}
{{- end }}
{{- end }}

{{/* The broker configs that `config` may replace. */}}
{{- define "ottla.defaultSettings" -}}
{{- /* With fewer pods the key stays unset, so that topics gain replicas when the cluster grows. */}}
{{- if ge (int .Values.replicas) 3 }}
default.replication.factor: 3
{{- end }}
{{- if .Values.auth.secret }}
authorizer.class.name: org.apache.kafka.metadata.authorizer.StandardAuthorizer
{{- end }}
{{- if .Values.console.enabled }}
{{- $name := include "ottla.name" . }}
{{- $qualified := print $name "." .Release.Namespace }}
{{- $hosts := list $name $qualified (print $qualified ".svc") (include "ottla.serviceHost" .) }}
ottla.console.host.names: {{ append $hosts .Values.console.ingress.host | compact | join "," }}
{{- end }}
{{- end }}

{{/* All broker configs as arguments. As part of the pod template, a change of them restarts the pods. */}}
{{- define "ottla.settingArgs" -}}
{{- $own := include "ottla.ownSettings" . | fromYaml }}
{{- $settings := include "ottla.defaultSettings" . | fromYaml }}
{{- $config := deepCopy (.Values.config | default dict) }}
{{- include "ottla.restoreLongs" (list $config "config") }}
{{- range $key, $value := $config }}
  {{- if or (hasKey $own $key) (has $key (list "broker.id" "process.roles" "controller.quorum.bootstrap.servers")) }}
    {{- fail (printf "config: %s follows from the chart's other values, so remove it" $key) }}
  {{- else if kindIs "string" $value }}
    {{- /* Kubernetes would expand $(NAME), and turn $$ into $. */}}
    {{- $_ := set $settings $key (replace "$" "$$" $value) }}
  {{- else if not (kindIs "invalid" $value) }}
    {{- /* Helm would print 604800000 as 6.048e+08. */}}
    {{- $_ := set $settings $key (toJson $value) }}
  {{- end }}
{{- end }}
{{- range list $own $settings }}
{{- range $key, $value := . }}
- {{ printf "--set=%s=%v" $key $value | quote }}
{{- end }}
{{- end }}
{{- end }}
