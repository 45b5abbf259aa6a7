# No pod carries a checksum of this: a reload rejects a mistake, whereas a restart would stop at it.
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "fivenines.metadata" (list . "config") | nindent 2 }}
data:
  fivenines.yaml: |
    include: [config.yaml]
    {{- include "fivenines.settings" . | nindent 4 }}
  {{- /* It stays text, because Helm's YAML would turn `no` into false and 00123 into 83. */}}
  config.yaml: {{ quote .Values.config }}
{{- with .Values.customers }}
{{- /* A spreadsheet program may save it in another encoding than UTF-8. */}}
binaryData:
  customers.csv: {{ b64enc . | quote }}
{{- end }}
