{{- $labels := include "ottla.nodeLabels" . | fromYaml | toJson -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "ottla.metadata" (list . "") | nindent 2 }}
  annotations:
    ottla/protocol: {{ include "ottla.protocol" . }}
    ottla/storage: {{ toJson .Values.storage | quote }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ include "ottla.name" . }}-nodes
  # No pod becomes ready without a majority of the controllers.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{ $labels }}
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
    metadata:
      labels: {{ merge (fromJson $labels) .Values.podLabels | toJson }}
      annotations:
        kubectl.kubernetes.io/default-container: ottla
        {{- if .Values.external.enabled }}
        # A node reads its outside address only at startup.
        ottla/external: {{ pick .Values.external "type" "domain" "hosts" "firstNodePort" | toJson | sha1sum | quote }}
        {{- end }}
        {{- with .Values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      {{- include "ottla.pod" . | nindent 6 }}
      terminationGracePeriodSeconds: {{ int .Values.terminationGracePeriodSeconds }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ quote . }}
      {{- end }}
      affinity:
        {{- with .Values.affinity }}{{ toYaml . | nindent 8 }}{{ else }}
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
        {{- with .Values.topologySpreadConstraints }}{{ toYaml . | nindent 8 }}{{ else }}
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: {matchLabels: {{ $labels }}}
        {{- end }}
      {{- if .Values.racks.fromZones }}
      initContainers:
        # Without the label, the node would run without a rack, and nobody would notice.
        - name: zone
          {{- include "ottla.container" . | nindent 10 }}
          command: [sh, -c, ': "${ZONE:?racks.fromZones needs Kubernetes 1.35, and a machine with a zone label}"']
          env:
            - {name: ZONE, valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}}
          resources: {{ toJson .Values.resources }}
      {{- end }}
      containers:
        - name: ottla
          {{- include "ottla.container" . | nindent 10 }}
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
            {{- include "ottla.credentialArgs" . | indent 12 }}
            {{- include "ottla.settingArgs" . | indent 12 }}
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: POD_INDEX, valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}}
            - {name: HOST_IP, valueFrom: {fieldRef: {fieldPath: status.hostIP}}}
            - {name: ZONE, valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}}
            # The rest lets `kubectl exec` run commands without options.
            - {name: XDG_CONFIG_HOME, value: /etc/ottla/chart}
            - {name: OTTLA_PROFILE, value: cluster}
            {{- with .Values.auth.secret }}
            - {name: OTTLA_PASSWORD, valueFrom: {secretKeyRef: {name: {{ quote . }}, key: password}}}
            {{- end }}
            {{- with .Values.extraEnv }}{{ toYaml . | nindent 12 }}{{ end }}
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
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/ottla}
            - {name: chart, mountPath: /etc/ottla/chart, readOnly: true}
            {{- include "ottla.credentialMounts" . | indent 12 }}
            {{- with .Values.extraVolumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        - name: chart
          configMap:
            name: {{ include "ottla.name" . }}
            items:
              - {key: profile.json, path: ottla/profiles/cluster.json}
              - {key: external.properties, path: external.properties}
        {{- include "ottla.credentialVolumes" (list . "ca.crt" "tls.crt" "tls.key") | indent 8 }}
        {{- with .Values.extraVolumes }}{{ toYaml . | nindent 8 }}{{ end }}
