{{/*
The namespaces of this cluster in which `discover` looks, separated by spaces. `*` stands for all.
Empty if the centre does not ask this cluster.
*/}}
{{- define "fivenines.discoveredNamespaces" -}}
  {{- $discover := get (fromYaml .Values.config) "discover" }}
  {{- $entries := list }}
  {{- if kindIs "map" $discover }}
    {{- $entries = $discover.kubernetes | default list }}
  {{- end }}
  {{- if not (kindIs "slice" $entries) }}
    {{- $entries = list $entries }}
  {{- end }}

  {{- $namespaces := list }}
  {{- range $entry := $entries }}
    {{- /* An entry with a server brings its own token. */}}
    {{- if and (kindIs "map" $entry) (not (get $entry "server")) }}
      {{- $written := $entry.namespaces | default "*" | toStrings | join " " }}
      {{- if contains "$" $written }}
        {{- fail "write the namespaces in discover without variables, because the chart grants rights in them" }}
      {{- end }}
      {{- $namespaces = concat $namespaces (regexFindAll `[^\s,]+` $written -1) }}
    {{- end }}
  {{- end }}
  {{- if has "*" $namespaces }}*{{ else }}{{ $namespaces | uniq | join " " }}{{ end }}
{{- end }}

{{/* The centre's service account. Empty for the namespace's default account. */}}
{{- define "fivenines.centreAccount" -}}
{{- if .Values.centre.serviceAccountName -}}
{{ .Values.centre.serviceAccountName }}
{{- else if include "fivenines.discoveredNamespaces" . -}}
{{ .Release.Name }}-centre
{{- end }}
{{- end }}
