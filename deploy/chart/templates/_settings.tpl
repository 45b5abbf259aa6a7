{{/* The settings of fivenines that must fit the chart's mounts and ports. */}}
{{- define "fivenines.settings" -}}
{{- $consoleUrl := include "fivenines.consoleUrl" . -}}
{{- $gatewayInCluster := printf "https://%s-gateway.%s.svc:8443" .Release.Name .Release.Namespace -}}
state_dir: /var/lib/fivenines
{{- if and .Values.ingress.enabled .Values.console.url }}
allowed_hosts: [{{ quote .Values.ingress.host }}]   # console_url may have another name
{{- end }}
gateway:
  listen: "8443"
  url: {{ .Values.gateway.url | default $gatewayInCluster | quote }}
  certificate_file: /etc/fivenines-certificate/tls.crt
  key_file: /etc/fivenines-certificate/tls.key
  tokens_dir: /etc/fivenines-tokens
console:
  host: {{ quote .Values.listenHost }}
  port: 8080
  private: {{ .Values.console.private }}
{{- if or $consoleUrl .Values.serviceMonitor.enabled }}
cfa:
  {{- with $consoleUrl }}
  console_url: {{ quote . }}
  {{- end }}
  {{- if .Values.serviceMonitor.enabled }}
  host: {{ quote .Values.listenHost }}
  port: 8082
  read_token_file: /etc/fivenines-metrics/token
  {{- end }}
{{- end }}
{{- if include "fivenines.isCollectorOpen" . }}
collector:
  host: {{ quote .Values.listenHost }}
  port: 8081
  {{- if include "fivenines.collectorSecret" . }}
  token_file: /etc/fivenines-collector/token
  {{- else }}
  token_file: /var/lib/fivenines/secrets/collector_token   # `up` generates it, but a read token needs it named
  {{- end }}
  {{- if .Values.serviceMonitor.enabled }}
  read_token_file: /etc/fivenines-metrics/token
  {{- end }}
{{- end }}
{{- if .Values.backup.enabled }}
backup:
  to: {{ .Values.backup.bucket | default "/var/backups/fivenines" | quote }}
{{- end }}
{{- end }}
