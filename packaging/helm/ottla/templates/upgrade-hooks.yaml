{{- /*
A rollback runs the hooks that were rendered for its target, when nobody knew the later size. So these hooks name only
the first id that must go, and each rollback runs them. An upgrade runs them only if it removes pods, because it must be
able to repair a cluster that is down.
*/}}
{{- $replicas := int .Values.replicas }}
{{- $live := include "ottla.live" . | fromYaml }}
{{- $mayShrink := or (gt (int $live.nodes) $replicas) (and .Release.IsUpgrade (not $live)) .Values.jobs.alwaysDrain }}

{{- $events := $mayShrink | ternary "pre-upgrade,pre-rollback" "pre-rollback" }}
{{- $args := list "cluster" "drain" $replicas "--and-higher" }}
{{- include "ottla.hook" (dict "root" . "name" "drain" "events" $events "args" $args) }}

{{- /* An upgrade that fails after its drain leaves the removal to the next one. */}}
{{- $mayRemove := or $mayShrink (and $live.isServing (include "ottla.spareClaim" .)) }}
{{- $events = empty $mayRemove | ternary "post-rollback" "post-upgrade,post-rollback" }}
{{- $wait := printf "--wait=%ds" (add .Values.terminationGracePeriodSeconds 60) }}
{{- $args = list "cluster" "remove" $replicas "--and-higher" $wait }}
{{- include "ottla.hook" (dict "root" . "name" "remove" "events" $events "args" $args "retries" 2) }}

{{- /*
Kubernetes begins a rolling upgrade with the last pod, even while another one is down. An upgrade needs no wait if it
restarts no pod, or if none serves. The weight puts the wait before the drain, so that a refusal changes nothing.
*/}}
{{- $mayDisturb := empty $live | ternary $mayShrink (and $live.isServing (not $live.keepsPods)) }}
{{- $events = $mayDisturb | ternary "pre-upgrade,pre-rollback" "pre-rollback" }}
{{- $job := dict "root" . "name" "wait" "script" (.Files.Get "files/wait.sh") "args" (list $replicas) }}
{{- include "ottla.hook" (merge $job (dict "events" $events "weight" -1)) }}
