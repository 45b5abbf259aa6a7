{{/* The labels by which all pods of this release are selected. */}}
{{- define "fivenines.selector" -}}
app.kubernetes.io/name: fivenines
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* An object's name, namespace and labels. Takes (list ROOT SUFFIX). More labels may follow it. */}}
{{- define "fivenines.metadata" -}}
{{- $root := first . -}}
name: {{ $root.Release.Name }}-{{ last . }}
namespace: {{ $root.Release.Namespace | quote }}
labels:
  {{- include "fivenines.selector" $root | nindent 2 }}
  app.kubernetes.io/managed-by: {{ $root.Release.Service }}
{{- end }}

{{/* The annotations of an object that outlives the release. */}}
{{- define "fivenines.keep" -}}
helm.sh/resource-policy: keep
argocd.argoproj.io/sync-options: Prune=false,Delete=false
{{- end }}

{{- define "fivenines.certificateSecret" -}}
{{ .Values.existingSecrets.certificate | default (print .Release.Name "-certificate") }}
{{- end }}

{{- define "fivenines.tokensSecret" -}}
{{ .Values.existingSecrets.tokens | default (print .Release.Name "-tokens") }}
{{- end }}

{{- define "fivenines.metricsSecret" -}}
{{ .Values.existingSecrets.metrics | default (print .Release.Name "-metrics") }}
{{- end }}

{{/* What links start with. Empty if the console has no known address. */}}
{{- define "fivenines.consoleUrl" -}}
{{- if .Values.console.url -}}
{{ .Values.console.url }}
{{- else if .Values.ingress.enabled -}}
https://{{ .Values.ingress.host }}
{{- end }}
{{- end }}

{{/* Not empty if backups go to a volume. */}}
{{- define "fivenines.hasBackupVolume" -}}
{{- if and .Values.backup.enabled (not .Values.backup.bucket) }}true{{ end }}
{{- end }}

{{/* The Secret with the senders' token, if any. After `--reuse-values`, an older release has no section `collector`. */}}
{{- define "fivenines.collectorSecret" -}}
{{ (.Values.collector).tokenSecret | default "" }}
{{- end }}

{{/* Not empty if other pods can reach the collector. */}}
{{- define "fivenines.isCollectorOpen" -}}
{{- if or (include "fivenines.collectorSecret" .) .Values.serviceMonitor.enabled }}true{{ end }}
{{- end }}
