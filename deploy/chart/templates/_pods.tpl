{{/* What every pod has. Takes (list ROOT ROLE), where ROLE is .Values.centre or .Values.canary. */}}
{{- define "fivenines.pod" -}}
{{- $root := first . -}}
{{- $role := last . -}}
enableServiceLinks: false
securityContext: {{- toYaml $root.Values.podSecurityContext | nindent 2 }}
{{- with $root.Values.imagePullSecrets }}
imagePullSecrets: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with $role.tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{/* What every container has. Takes (list ROOT ROLE). */}}
{{- define "fivenines.container" -}}
{{- $root := first . -}}
{{- $role := last . -}}
image: "{{ $role.image.repository }}:{{ $role.image.tag | default $root.Chart.AppVersion }}"
imagePullPolicy: {{ $role.image.pullPolicy }}
resources: {{- toYaml $role.resources | nindent 2 }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- with $role.envFrom }}
envFrom: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{/* The probes of the named port. A start may take an hour, because the first after an upgrade may convert stored data. */}}
{{- define "fivenines.probes" -}}
startupProbe:
  httpGet: {path: /healthz, port: {{ . }}}
  periodSeconds: 5
  timeoutSeconds: 5
  failureThreshold: 720
readinessProbe:
  httpGet: {path: /healthz, port: {{ . }}}
  periodSeconds: 5
  timeoutSeconds: 5
livenessProbe:
  httpGet: {path: /healthz, port: {{ . }}}
  periodSeconds: 10
  timeoutSeconds: 5
  failureThreshold: 12
{{- end }}

{{/* The mounts of every container. Takes ROLE. */}}
{{- define "fivenines.mounts" -}}
- {name: state, mountPath: /var/lib/fivenines}
- {name: tmp, mountPath: /tmp}
{{- if .secretFiles }}
- {name: secret-files, mountPath: /etc/fivenines-secrets, readOnly: true}
{{- end }}
{{- end }}

{{/* The volumes of those mounts. Takes (list ROLE CLAIM). */}}
{{- define "fivenines.volumes" -}}
{{- $role := first . -}}
- name: state
  persistentVolumeClaim: {claimName: {{ last . }}}
- name: tmp
  emptyDir: {}
{{- with $role.secretFiles }}
- name: secret-files
  projected:
    defaultMode: 0440
    sources:
      {{- range . }}
      - secret: {name: {{ quote . }}}
      {{- end }}
{{- end }}
{{- end }}
