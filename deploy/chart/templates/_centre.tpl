{{/* The centre and the Job that restores it have the same files and variables. */}}

{{- define "fivenines.centreContainer" -}}
{{ include "fivenines.container" (list . .Values.centre) }}
workingDir: /etc/fivenines
{{- with .Values.centre.env }}
env: {{- toYaml . | nindent 2 }}
{{- end }}
volumeMounts:
  {{- include "fivenines.mounts" .Values.centre | nindent 2 }}
  - {name: config, mountPath: /etc/fivenines, readOnly: true}
  - {name: certificate, mountPath: /etc/fivenines-certificate, readOnly: true}
  - {name: tokens, mountPath: /etc/fivenines-tokens, readOnly: true}
  {{- if include "fivenines.collectorSecret" . }}
  - {name: collector, mountPath: /etc/fivenines-collector, readOnly: true}
  {{- end }}
  {{- if .Values.centre.logVolume }}
  - {name: logs, mountPath: /var/log/access, readOnly: true}
  {{- end }}
  {{- if .Values.serviceMonitor.enabled }}
  - {name: metrics, mountPath: /etc/fivenines-metrics, readOnly: true}
  {{- end }}
  {{- if include "fivenines.hasBackupVolume" . }}
  - {name: backups, mountPath: /var/backups/fivenines}
  {{- end }}
{{- end }}

{{- define "fivenines.centrePod" -}}
{{ include "fivenines.pod" (list . .Values.centre) }}
automountServiceAccountToken: {{ include "fivenines.discoveredNamespaces" . | empty | not }}
{{- with include "fivenines.centreAccount" . }}
serviceAccountName: {{ quote . }}
{{- end }}
{{- with .Values.centre.nodeSelector }}
nodeSelector: {{- toYaml . | nindent 2 }}
{{- end }}
volumes:
  {{- include "fivenines.volumes" (list .Values.centre (print .Release.Name "-centre")) | nindent 2 }}
  - name: config
    configMap: {name: {{ .Release.Name }}-config}
  - name: certificate
    secret: {secretName: {{ include "fivenines.certificateSecret" . | quote }}, defaultMode: 0440}
  - name: tokens
    secret: {secretName: {{ include "fivenines.tokensSecret" . | quote }}, defaultMode: 0440}
  {{- with include "fivenines.collectorSecret" . }}
  - name: collector
    secret: {secretName: {{ quote . }}, defaultMode: 0440}
  {{- end }}
  {{- with .Values.centre.logVolume }}
  - name: logs
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- if .Values.serviceMonitor.enabled }}
  - name: metrics
    secret: {secretName: {{ include "fivenines.metricsSecret" . | quote }}, defaultMode: 0440}
  {{- end }}
  {{- if include "fivenines.hasBackupVolume" . }}
  - name: backups
    persistentVolumeClaim: {claimName: {{ .Release.Name }}-backups}
  {{- end }}
{{- end }}
