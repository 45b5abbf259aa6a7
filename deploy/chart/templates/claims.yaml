{{- /* These are not volumeClaimTemplates, whose size Kubernetes does not let an upgrade change. */}}
{{- $volumes := dict "centre" .Values.centre.volume }}
{{- if include "fivenines.hasBackupVolume" . }}
  {{- $_ := set $volumes "backups" .Values.backup.volume }}
{{- end }}
{{- range .Values.zones }}
  {{- $_ := set $volumes (print "canary-" .name) $.Values.canary.volume }}
{{- end }}

{{- range $name, $volume := $volumes }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  {{- include "fivenines.metadata" (list $ $name) | nindent 2 }}
  annotations: {{- include "fivenines.keep" $ | nindent 4 }}
spec:
  accessModes: [ReadWriteOnce]
  {{- with $volume.storageClass }}
  storageClassName: {{ quote . }}
  {{- end }}
  resources:
    requests: {storage: {{ $volume.size }}}
{{- end }}
