{{/*
Restores the largest and the smallest long in a dict, at any depth. Takes a list: the dict, which it changes, and its
path for messages. Helm reads the numbers of a values file as floats, which have 53 bits.
*/}}
{{- define "ottla.restoreLongs" -}}
{{- $values := first . }}
{{- range $key, $value := $values }}
  {{- $path := print (last $) "." $key }}
  {{- if kindIs "map" $value }}
    {{- include "ottla.restoreLongs" (list $value $path) }}
  {{- else if kindIs "slice" $value }}
    {{- range $index, $item := $value }}
      {{- if kindIs "map" $item }}
        {{- include "ottla.restoreLongs" (list $item (printf "%s[%d]" $path $index)) }}
      {{- end }}
    {{- end }}
  {{- else if kindIs "float64" $value }}
    {{- if eq $value 9223372036854775807.0 }}
      {{- $_ := set $values $key (int64 "9223372036854775807") }}
    {{- else if eq $value -9223372036854775808.0 }}
      {{- $_ := set $values $key (int64 "-9223372036854775808") }}
    {{- else if or (ge $value 9007199254740992.0) (le $value -9007199254740992.0) }}
      {{- fail (printf "%s: Helm rounds a number of this size, so put it in quotes" $path) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- end }}
