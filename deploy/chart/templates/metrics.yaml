{{- if .Values.serviceMonitor.enabled }}
{{- $secret := include "fivenines.metricsSecret" . }}
apiVersion: v1
kind: Service
metadata:
  {{- include "fivenines.metadata" (list . "metrics") | nindent 2 }}
    app.kubernetes.io/component: metrics
spec:
  selector:
    {{- include "fivenines.selector" . | nindent 4 }}
    app.kubernetes.io/component: centre
  ports:
    - {name: collector, port: 8081, targetPort: collector}
    - {name: cfa, port: 8082, targetPort: cfa}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  {{- include "fivenines.metadata" (list . "metrics") | nindent 2 }}
    {{- with .Values.serviceMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels:
      {{- include "fivenines.selector" . | nindent 6 }}
      app.kubernetes.io/component: metrics
  endpoints:
    {{- range list "collector" "cfa" }}
    - port: {{ . }}
      interval: {{ $.Values.serviceMonitor.interval }}
      honorLabels: true   # the operator has labels `service` and `endpoint` too, which would displace ours
      authorization:
        credentials: {name: {{ quote $secret }}, key: token}
      relabelings:
        - {action: replace, targetLabel: job, replacement: {{ . }}}
    {{- end }}

{{- if not .Values.existingSecrets.metrics }}
{{- $stored := lookup "v1" "Secret" .Release.Namespace $secret }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "fivenines.metadata" (list . "metrics") | nindent 2 }}
data:
  token: {{ dig "data" "token" (randAlphaNum 40 | b64enc) $stored }}
{{- end }}
{{- end }}
