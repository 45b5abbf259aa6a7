{{- /* Each port has its own Service, so that opening one to the outside does not open the others. */}}
{{- $ports := dict "console" 8080 "gateway" 8443 }}
{{- if include "fivenines.collectorSecret" . }}
  {{- $_ := set $ports "collector" 8081 }}
{{- end }}
{{- range $name, $port := $ports }}
{{- $service := (get $.Values $name).service }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "fivenines.metadata" (list $ $name) | nindent 2 }}
  {{- with $service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ $service.type }}
  selector:
    {{- include "fivenines.selector" $ | nindent 4 }}
    app.kubernetes.io/component: centre
  ports:
    - {name: {{ $name }}, port: {{ $port }}, targetPort: {{ $name }}}
{{- end }}
