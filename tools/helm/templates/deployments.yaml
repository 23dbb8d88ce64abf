{{- /* Virtual actors need no StatefulSet either, because their state and their owners are in the store. */}}
{{- range $name, $workload := include "troupe.workloads" . | fromYaml }}
{{- $_ := set . "root" $ }}
{{- $_ := set . "name" $name }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "troupe.metadata" . | nindent 2 }}
spec:
  {{- if not .autoscaled }}
  replicas: {{ .replicas }}
  {{- end }}
  minReadySeconds: 5  # lets all callers discover a new pod before an old one stops
  strategy:
    type: RollingUpdate
    rollingUpdate: {maxUnavailable: 0, maxSurge: 25%}
  selector:
    matchLabels:
      {{- include "troupe.selectorLabels" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "troupe.selectorLabels" . | nindent 8 }}
        app.kubernetes.io/component: troupe-node
        {{- with .podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- with .podAnnotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      terminationGracePeriodSeconds: {{ .terminationGracePeriodSeconds }}
      automountServiceAccountToken: {{ not (empty .serviceAccountName) }}
      enableServiceLinks: false
      securityContext:
        {{- toYaml .podSecurityContext | nindent 8 }}
      {{- range $field := list "serviceAccountName" "imagePullSecrets" "priorityClassName" "nodeSelector"
                               "tolerations" "affinity" "topologySpreadConstraints" }}
      {{- with get $workload $field }}
      {{ $field }}: {{ toJson . }}
      {{- end }}
      {{- end }}
      {{- if .grpcServer }}
      initContainers:
        {{- include "troupe.nodeContainer" . | nindent 8 }}
      containers:
        {{- include "troupe.grpcServerContainer" . | nindent 8 }}
      {{- else }}
      containers:
        {{- include "troupe.nodeContainer" . | nindent 8 }}
      {{- end }}
      volumes:
        - name: troupe-secrets
          projected:
            defaultMode: 288  # 0440, because the node rejects secrets that all users can read
            sources:
              - secret:
                  name: {{ $.Values.keyringSecret.name | default $.Release.Name | quote }}
                  items: [{key: {{ quote $.Values.keyringSecret.key }}, path: keyring}]
              {{- if .storeOption }}
              - secret:
                  name: {{ $.Values.postgresql.passwordSecret.name | default $.Release.Name | quote }}
                  items: [{key: {{ quote $.Values.postgresql.passwordSecret.key }}, path: postgresql-password}]
              {{- end }}
              {{- with .tokensSecret }}
              - secret:
                  name: {{ .name | default $.Release.Name | quote }}
                  items: [{key: {{ quote .key }}, path: tokens}]
              {{- end }}
              {{- with .tlsSecretName }}
              - secret:
                  name: {{ quote . }}
                  items: [{key: tls.crt, path: tls.crt}, {key: tls.key, path: tls.key}]
              {{- end }}
        - name: troupe-policies
          configMap:
            name: {{ include "troupe.fullname" (dict "root" $ "name" "policies") }}
        - name: tmp
          emptyDir: {}
        {{- range .volumes }}
        - {{ toJson . }}
        {{- end }}
{{- end }}
