# A canary's only port is for the kubelet's probes, which a NetworkPolicy does not block.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "fivenines.metadata" (list . "canaries") | nindent 2 }}
spec:
  policyTypes: [Ingress]
  podSelector:
    matchLabels:
      {{- include "fivenines.selector" . | nindent 6 }}
      app.kubernetes.io/component: canary

{{- $canary := .Values.canary }}
{{- range $zone := .Values.zones }}
{{- $name := print $.Release.Name "-canary-" $zone.name }}
---
# A StatefulSet keeps its pod's name, by which the centre recognises the host.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "fivenines.metadata" (list $ (print "canary-" $zone.name)) | nindent 2 }}
spec:
  serviceName: {{ $name }}
  replicas: 1
  podManagementPolicy: Parallel   # so that an upgrade also replaces a pod that never became ready
  selector:
    matchLabels:
      {{- include "fivenines.selector" $ | nindent 6 }}
      app.kubernetes.io/component: canary
      location: {{ quote $zone.name }}
  template:
    metadata:
      labels:
        {{- include "fivenines.selector" $ | nindent 8 }}
        app.kubernetes.io/component: canary
        location: {{ quote $zone.name }}
      {{- with $canary.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- include "fivenines.pod" (list $ $canary) | nindent 6 }}
      automountServiceAccountToken: false
      {{- with $canary.serviceAccountName }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      nodeSelector:
        {{- if hasKey $zone "nodeSelector" }}
        {{- toYaml $zone.nodeSelector | nindent 8 }}
        {{- else }}
        topology.kubernetes.io/zone: {{ quote $zone.name }}
        {{- end }}
      containers:
        - name: canary
          args: {{ prepend $canary.args "join" | toJson }}
          {{- include "fivenines.container" (list $ $canary) | nindent 10 }}
          env:
            - {name: FIVENINES_URL, value: "https://{{ $.Release.Name }}-gateway:8443"}
            - {name: FIVENINES_TOKEN_FILE, value: /etc/fivenines/token}
            - {name: FIVENINES_HEALTH_PORT, value: {{ ternary "[::]:8091" "8091" (eq $.Values.listenHost "::") | quote }}}
            {{- with $canary.env }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - {name: health, containerPort: 8091}
          {{- include "fivenines.probes" "health" | nindent 10 }}
          volumeMounts:
            {{- include "fivenines.mounts" $canary | nindent 12 }}
            - {name: token, mountPath: /etc/fivenines, readOnly: true}
      volumes:
        {{- include "fivenines.volumes" (list $canary $name) | nindent 8 }}
        - name: token
          secret:
            secretName: {{ include "fivenines.tokensSecret" $ | quote }}
            defaultMode: 0440
            items:
              - {key: {{ quote $zone.name }}, path: token}
{{- end }}
