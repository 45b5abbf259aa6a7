{{- /* Refuses the mistakes that values.schema.json cannot explain. It renders nothing. */}}

{{- if not (trim .Values.config) }}
  {{- fail "config is empty; pass your fivenines.yaml with --set-file config=FILE" }}
{{- end }}
{{- if not (contains ":" .Values.config) }}
  {{- fail "config takes the text of your fivenines.yaml, not its name; use --set-file config=FILE" }}
{{- end }}

{{- /* The centre would stop at a setting that both of its files define. Text that Helm cannot parse is left to it. */}}
{{- $yours := fromYaml .Values.config }}
{{- range $section, $settings := include "fivenines.settings" . | fromYaml }}
  {{- $yourSettings := get $yours $section }}
  {{- if and (kindIs "map" $settings) (kindIs "map" $yourSettings) }}
    {{- range $key, $_ := $settings }}
      {{- if hasKey $yourSettings $key }}
        {{- fail (printf "remove %s.%s from config, because the chart sets it from its values" $section $key) }}
      {{- end }}
    {{- end }}
  {{- else if and (kindIs "slice" $settings) (kindIs "slice" $yourSettings) }}
    {{- /* Two lists are joined. */}}
  {{- else if $yourSettings }}
    {{- fail (printf "remove %s from config, because the chart sets it from its values" $section) }}
  {{- end }}
{{- end }}

{{- /* The centre could not start without its customers. A path or a variable may lead to a mounted Secret. */}}
{{- $customers := get $yours "customers" }}
{{- if and (kindIs "string" $customers) (not (regexMatch "^$|^/|[$]" $customers)) }}
  {{- if or (ne (clean $customers) "customers.csv") (not .Values.customers) }}
    {{- fail "write `customers: customers.csv` in config, and pass the file with --set-file customers=FILE" }}
  {{- end }}
{{- end }}
{{- if and .Values.customers (regexMatch `^\S+\.csv$` .Values.customers) }}
  {{- fail "customers takes the text of the file, not its name; use --set-file customers=FILE" }}
{{- end }}

{{- $names := list }}
{{- range .Values.zones }}
  {{- if eq .name "local" }}
    {{- fail "zones: local is the centre's own location; choose another name" }}
  {{- end }}
  {{- if has .name $names }}
    {{- fail (printf "zones: %s is listed twice" .name) }}
  {{- end }}
  {{- $names = append $names .name }}
  {{- /* Kubernetes accepts a StatefulSet with a longer name, but then cannot create its pod. */}}
  {{- $statefulSet := print $.Release.Name "-canary-" .name }}
  {{- if gt (len $statefulSet) 52 }}
    {{- fail (printf "%s has more than 52 characters; shorten the name of the release or the zone" $statefulSet) }}
  {{- end }}
{{- end }}
{{- if gt (len .Release.Name) 45 }}
  {{- fail "the release's name may have at most 45 characters" }}
{{- end }}

{{- $existing := .Values.existingSecrets }}
{{- if ne (empty $existing.certificate) (empty $existing.tokens) }}
  {{- fail "set both existingSecrets.certificate and existingSecrets.tokens, because the tokens pin the certificate" }}
{{- end }}
{{- if and $existing.tokens .Values.serviceMonitor.enabled (not $existing.metrics) }}
  {{- fail "with existingSecrets, serviceMonitor needs existingSecrets.metrics too" }}
{{- end }}

{{- if and .Values.ingress.enabled (not .Values.ingress.host) }}
  {{- fail "ingress.enabled needs ingress.host" }}
{{- end }}
