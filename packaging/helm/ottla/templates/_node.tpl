{{/* The pod template of the nodes. Each change of it restarts them. */}}
{{- define "ottla.nodePod" -}}
{{- $labels := include "ottla.nodeLabels" . | fromYaml | toJson -}}
{{- $s3 := include "ottla.s3Access" (list . (include "ottla.tierUrl" .)) | fromYaml -}}
metadata:
  labels: {{ merge (fromJson $labels) .Values.podLabels | toJson }}
  annotations:
    kubectl.kubernetes.io/default-container: ottla
    {{- if .Values.external.enabled }}
    # A node reads its outside address only at startup.
    ottla/external: {{ pick .Values.external "type" "domain" "hosts" "firstNodePort" | toJson | sha1sum | quote }}
    {{- end }}
    {{- with .Values.podAnnotations }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  {{- include "ottla.pod" . | nindent 2 }}
  terminationGracePeriodSeconds: {{ int .Values.terminationGracePeriodSeconds }}
  {{- with $s3.serviceAccount }}
  serviceAccountName: {{ quote . }}
  {{- end }}
  {{- with .Values.priorityClassName }}
  priorityClassName: {{ quote . }}
  {{- end }}
  affinity:
    {{- with .Values.affinity }}{{ toYaml . | nindent 4 }}{{ else }}
    podAntiAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
        - weight: 100
          podAffinityTerm:
            topologyKey: kubernetes.io/hostname
            labelSelector: {matchLabels: {{ $labels }}}
        # Pods that are spread evenly could still have two controllers in one zone.
        - weight: 100
          podAffinityTerm:
            topologyKey: topology.kubernetes.io/zone
            labelSelector:
              matchLabels: {{ $labels }}
              matchExpressions: [{key: apps.kubernetes.io/pod-index, operator: In, values: ["0", "1", "2"]}]
    {{- end }}
  topologySpreadConstraints:
    {{- with .Values.topologySpreadConstraints }}{{ toYaml . | nindent 4 }}{{ else }}
    - topologyKey: topology.kubernetes.io/zone
      maxSkew: 1
      whenUnsatisfiable: ScheduleAnyway
      labelSelector: {matchLabels: {{ $labels }}}
    {{- end }}
  initContainers:
    # The profile lets `kubectl exec` run commands without options, with the login that this pod's node has.
    - name: profile
      {{- include "ottla.container" . | nindent 6 }}
      args:
        - profile
        - add
        - cluster
        - --replace
        - --bootstrap={{ include "ottla.bootstrap" . }}
        {{- include "ottla.credentialArgs" . | indent 8 }}
      env:
        - {name: XDG_CONFIG_HOME, value: /run/ottla}
      resources: {{ toJson .Values.resources }}
      volumeMounts:
        - {name: profile, mountPath: /run/ottla}
        {{- include "ottla.credentialMounts" . | indent 8 }}
    {{- if .Values.racks.fromZones }}
    # Without the label, the node would run without a rack, and nobody would notice.
    - name: zone
      {{- include "ottla.container" . | nindent 6 }}
      command: [sh, -c, ': "${ZONE:?racks.fromZones needs Kubernetes 1.35, and a machine with a zone label}"']
      env:
        - {name: ZONE, valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}}
      resources: {{ toJson .Values.resources }}
    {{- end }}
  containers:
    - name: ottla
      {{- include "ottla.container" . | nindent 6 }}
      args:
        - serve
        - --cluster
        - --rejoin
        - --metrics=0.0.0.0:9404
        {{- if .Values.tls.secret }}
        - --tls-cert=/etc/ottla/tls/tls.crt
        - --tls-key=/etc/ottla/tls/tls.key
        {{- end }}
        {{- if .Values.auth.secret }}
        - --login
        {{- end }}
        {{- include "ottla.credentialArgs" . | indent 8 }}
        {{- include "ottla.settingArgs" . | indent 8 }}
      env:
        - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        - {name: POD_INDEX, valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}}
        - {name: HOST_IP, valueFrom: {fieldRef: {fieldPath: status.hostIP}}}
        - {name: ZONE, valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}}
        - {name: XDG_CONFIG_HOME, value: /run/ottla}
        - {name: OTTLA_PROFILE, value: cluster}
        {{- with $s3.env }}{{ toYaml . | nindent 8 }}{{ end }}
        {{- with .Values.extraEnv }}{{ toYaml . | nindent 8 }}{{ end }}
      ports:
        - {name: kafka, containerPort: 9092}
        - {name: metrics, containerPort: 9404}
        {{- if .Values.external.enabled }}
        - {name: external, containerPort: 9094}
        {{- end }}
        {{- if .Values.console.enabled }}
        - {name: console, containerPort: 9080}
        {{- end }}
      # /health passes while the node waits for others or recovers its logs, so it needs no startup probe.
      livenessProbe:
        httpGet: {path: /health, port: metrics}
        timeoutSeconds: 8
        failureThreshold: 6
      # After a start, /ready waits until the node's replicas are in sync. That paces upgrades and evictions.
      readinessProbe:
        httpGet: {path: /ready, port: metrics}
        timeoutSeconds: 8
        periodSeconds: 2
        # The next pod must not stop while a node may still get this pod's old address.
        initialDelaySeconds: {{ int .Values.dnsCacheSeconds }}
      resources: {{ toJson .Values.resources }}
      volumeMounts:
        - {name: data, mountPath: /var/lib/ottla}
        - {name: chart, mountPath: /etc/ottla/chart, readOnly: true}
        - {name: profile, mountPath: /run/ottla, readOnly: true}
        {{- if not (contains "/etc/ottla/links" (toJson .Values.extraVolumeMounts)) }}
        - {name: link-profiles, mountPath: /etc/ottla/links, readOnly: true}
        {{- end }}
        {{- include "ottla.credentialMounts" . | indent 8 }}
        {{- with $s3.mounts }}{{ toYaml . | nindent 8 }}{{ end }}
        {{- with .Values.extraVolumeMounts }}{{ toYaml . | nindent 8 }}{{ end }}
  volumes:
    - {name: chart, configMap: {name: {{ include "ottla.name" . }}}}
    - {name: profile, emptyDir: {medium: Memory}}
    - {name: link-profiles, secret: {secretName: {{ include "ottla.name" . }}-links, optional: true, defaultMode: 0440}}
    {{- include "ottla.credentialVolumes" (list . "ca.crt" "tls.crt" "tls.key") | indent 4 }}
    {{- with $s3.volumes }}{{ toYaml . | nindent 4 }}{{ end }}
    {{- with .Values.extraVolumes }}{{ toYaml . | nindent 4 }}{{ end }}
{{- end }}

{{/* Kubernetes adds defaults to a template, so only a checksum tells whether an upgrade changes it. */}}
{{- define "ottla.nodePodChecksum" -}}
{{ include "ottla.nodePod" . | fromYaml | toJson | sha256sum }}
{{- end }}
