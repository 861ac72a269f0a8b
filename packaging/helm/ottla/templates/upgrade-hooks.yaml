{{- /*
A rollback runs the hooks that were rendered for its target, when nobody knew the later size. So these hooks name only
the first id that must go, and each rollback runs them. An upgrade runs them only if it removes pods, because it must be
able to repair a cluster that is down.
*/}}
{{- $replicas := int .Values.replicas }}
{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "ottla.name" .) }}
{{- $liveReplicas := dig "spec" "replicas" 0 $live | int }}
{{- $mayShrink := or (gt $liveReplicas $replicas) (and .Release.IsUpgrade (not $live)) .Values.jobs.alwaysDrain }}

{{- $events := $mayShrink | ternary "pre-upgrade,pre-rollback" "pre-rollback" }}
{{- $args := list "cluster" "drain" $replicas "--and-higher" }}
{{- include "ottla.hook" (dict "root" . "name" "drain" "events" $events "args" $args) }}

{{- $events = replace "pre-" "post-" $events }}
{{- $wait := printf "--wait=%ds" (add .Values.terminationGracePeriodSeconds 60) }}
{{- $args = list "cluster" "remove" $replicas "--and-higher" $wait }}
{{- include "ottla.hook" (dict "root" . "name" "remove" "events" $events "args" $args "retries" 2) }}

{{- /*
Kubernetes begins a rolling upgrade with the last pod, even while another one is down. The hook is left out where the
upgrade may be the repair: no pod is ready, an earlier upgrade is stuck, or the size changes.
*/}}
{{- $status := $live.status | default dict }}
{{- if and (eq $liveReplicas $replicas) $status.readyReplicas (eq $status.currentRevision $status.updateRevision) }}
  {{- $args = list "cluster" "wait" "--allow-outage" "--timeout=4m" }}
  {{- include "ottla.hook" (dict "root" . "name" "wait" "events" "pre-upgrade" "args" $args) }}
{{- end }}
