apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "fivenines.metadata" (list . "centre") | nindent 2 }}
spec:
  serviceName: {{ .Release.Name }}-centre
  replicas: {{ if .Values.restore.enabled }}0{{ else }}1{{ end }}
  podManagementPolicy: Parallel   # so that an upgrade also replaces a pod that never became ready
  selector:
    matchLabels:
      {{- include "fivenines.selector" . | nindent 6 }}
      app.kubernetes.io/component: centre
  template:
    metadata:
      labels:
        {{- include "fivenines.selector" . | nindent 8 }}
        app.kubernetes.io/component: centre
      {{- with .Values.centre.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- include "fivenines.centrePod" . | nindent 6 }}
      containers:
        - name: centre
          args: [up, --auto-reload]
          {{- include "fivenines.centreContainer" . | nindent 10 }}
          ports:
            - {name: console, containerPort: 8080}
            - {name: gateway, containerPort: 8443}
            {{- if include "fivenines.isCollectorOpen" . }}
            - {name: collector, containerPort: 8081}
            {{- end }}
            {{- if .Values.serviceMonitor.enabled }}
            - {name: cfa, containerPort: 8082}
            {{- end }}
          {{- include "fivenines.probes" "console" | nindent 10 }}
