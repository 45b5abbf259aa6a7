{{- /* The right to list Ingresses and HTTPRoutes, only where `discover` looks. */}}
{{- with $namespaces := include "fivenines.discoveredNamespaces" . }}
{{- if not $.Values.centre.serviceAccountName }}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "fivenines.metadata" (list $ "centre") | nindent 2 }}
{{- end }}

{{- /* Releases of one name in two namespaces must not share a role. */}}
{{- $name := printf "%s-discovery-%s" $.Release.Name $.Release.Namespace }}
{{- $kind := eq $namespaces "*" | ternary "ClusterRole" "Role" }}
{{- range $namespace := splitList " " $namespaces }}
{{- $metadata := include "fivenines.metadata" (list $ "discovery") | fromYaml }}
{{- $_ := set $metadata "name" $name }}
{{- if eq $kind "Role" }}
  {{- $_ := set $metadata "namespace" $namespace }}
{{- else }}
  {{- $_ := unset $metadata "namespace" }}
{{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}
metadata: {{- toYaml $metadata | nindent 2 }}
rules:
  - {apiGroups: [networking.k8s.io], resources: [ingresses], verbs: [list]}
  - {apiGroups: [gateway.networking.k8s.io], resources: [httproutes], verbs: [list]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}Binding
metadata: {{- toYaml $metadata | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: {{ $kind }}, name: {{ quote $name }}}
subjects:
  - kind: ServiceAccount
    name: {{ include "fivenines.centreAccount" $ | quote }}
    namespace: {{ quote $.Release.Namespace }}
{{- end }}
{{- end }}
