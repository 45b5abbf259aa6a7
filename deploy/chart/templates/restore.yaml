{{- if .Values.restore.enabled }}
{{- /* A Job cannot be changed, so a second try with other values needs another name. */}}
{{- $digest := list .Chart.Version .Values | toJson | sha256sum | trunc 8 }}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "fivenines.metadata" (list . (print "restore-" $digest)) | nindent 2 }}
spec:
  backoffLimit: 3   # `restore` refuses to run until the centre has stopped, which may take 30 s
  template:
    metadata:
      labels:
        {{- include "fivenines.selector" . | nindent 8 }}
        app.kubernetes.io/component: restore
      {{- with .Values.centre.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      restartPolicy: Never
      {{- include "fivenines.centrePod" . | nindent 6 }}
      containers:
        - name: restore
          args:
            - restore
            - --force
            {{- with .Values.restore.from }}
            - {{ quote . }}
            {{- end }}
          {{- include "fivenines.centreContainer" . | nindent 10 }}
{{- end }}
