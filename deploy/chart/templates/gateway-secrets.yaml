{{- /* The certificate and the tokens that pin it. Only what the cluster does not have yet is generated. */}}
{{- if not .Values.existingSecrets.tokens }}

{{- $certificate := (lookup "v1" "Secret" .Release.Namespace (include "fivenines.certificateSecret" .)).data }}
{{- if not $certificate }}
  {{- /* It lasts a hundred years, because a renewal would change every token. */}}
  {{- $generated := genSelfSignedCertWithKey "fivenines centre" nil nil 36500 (genPrivateKey "ecdsa") }}
  {{- $certificate = dict "tls.crt" (b64enc $generated.Cert) "tls.key" (b64enc $generated.Key) }}
{{- end }}
{{- $pin := include "fivenines.pin" (get $certificate "tls.crt" | b64dec) }}

{{- $stored := (lookup "v1" "Secret" .Release.Namespace (include "fivenines.tokensSecret" .)).data | default dict }}
{{- $tokens := dict }}
{{- range .Values.zones }}
  {{- $token := get $stored .name | b64dec }}
  {{- /* The token is missing, or pins a certificate that is gone. */}}
  {{- if not (hasSuffix $pin (trim $token)) }}
    {{- $token = printf "fn1.%s.%s" (randAlphaNum 32) $pin }}
  {{- end }}
  {{- $_ := set $tokens .name (b64enc $token) }}
{{- end }}
apiVersion: v1
kind: Secret
metadata:
  {{- include "fivenines.metadata" (list . "certificate") | nindent 2 }}
  annotations: {{- include "fivenines.keep" . | nindent 4 }}
type: kubernetes.io/tls
data: {{- toYaml $certificate | nindent 2 }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "fivenines.metadata" (list . "tokens") | nindent 2 }}
  annotations: {{- include "fivenines.keep" . | nindent 4 }}
data: {{- toYaml $tokens | nindent 2 }}
{{- end }}
