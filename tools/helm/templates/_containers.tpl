{{/*
The containers of a Deployment. These templates take an entry of "troupe.workloads", with `root` and `name` added.
*/}}

{{/*
The options that the chart owns. The values cannot set them.
*/}}
{{- define "troupe.fixedOptions" -}}
cluster: {{ quote .root.Release.Name }}
name: $(POD_NAME)
join: {{ include "troupe.fullname" (dict "root" .root "name" "seeds") }}:7000
listen: "[$(POD_IP)]:7000"  # IPv6 needs the brackets, and IPv4 accepts them
metrics_listen: "[$(POD_IP)]:9100"
traffic_policy: /etc/troupe/policies/policies.toml
drain_timeout: {{ sub .terminationGracePeriodSeconds (add 5 .shutdownDelaySeconds) }}s
{{- with .storeOption }}
{{- $bundledHost := include "troupe.fullname" (dict "root" $.root "name" "postgresql") }}
{{- $url := $.root.Values.postgresql.url | default (printf "postgresql://troupe@%s/postgres" $bundledHost) }}
{{- $separator := contains "?" $url | ternary "&" "?" }}
{{ . }}: {{ print $url $separator "password_file=/etc/troupe/secrets/postgresql-password" | quote }}
{{- end }}
{{- if eq .name "gateway" }}
gateway.tokens: /etc/troupe/secrets/tokens
{{- if .tlsSecretName }}
gateway.certificate: /etc/troupe/secrets/tls.crt
gateway.certificate_key: /etc/troupe/secrets/tls.key
{{- end }}
{{- end }}
{{- end }}

{{/*
The options that the values can override.
*/}}
{{- define "troupe.defaultOptions" -}}
zone: $(POD_ZONE)
{{- if eq .name "gateway" }}
gateway.listen: "[::]:8080"  # includes IPv4, and the loopback address that kubectl port-forward connects to
gateway.allow_plaintext: {{ empty .tlsSecretName }}
{{- end }}
{{- end }}

{{/*
The container of a Troupe node: a service's program, the gateway, or the sidecar of a gRPC server.
*/}}
{{- define "troupe.nodeContainer" -}}
- name: troupe
  {{- include "troupe.containerBasics" . | nindent 2 }}
  {{- if eq .name "gateway" }}
  command: [troupe, gateway]
  lifecycle:
    preStop:
      sleep: {seconds: {{ .shutdownDelaySeconds }}}
  {{- else if .grpcServer }}
  command: [troupe, attach, "127.0.0.1:{{ .grpcServer.port }}"]
  restartPolicy: Always
  lifecycle:
    # A native sidecar gets SIGTERM only after the server has exited, but must leave load balancing before that.
    # With mTLS, only an operator may drain a node, so the hook falls back on a signal.
    preStop:
      exec:
        command: [sh, -c, 'troupe drain "$POD_NAME" --address "[$POD_IP]:7000" --reason "pod terminating" || kill 1']
  {{- else if .command }}
  command: {{ toJson .command }}
  {{- end }}
  args:
    {{- $options := include "troupe.defaultOptions" . | fromYaml }}
    {{- $options = mergeOverwrite $options .options (include "troupe.fixedOptions" . | fromYaml) }}
    {{- include "troupe.flags" $options | trim | nindent 4 }}
  env:
    - name: POD_NAME
      valueFrom: {fieldRef: {fieldPath: metadata.name}}
    - name: POD_IP
      valueFrom: {fieldRef: {fieldPath: status.podIP}}
    - name: POD_ZONE
      valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
    - name: TROUPE_KEYRING  # not a flag, so that the troupe command finds it too
      value: /etc/troupe/secrets/keyring
    {{- with merge (dict) (.env | default dict) (dict "OTEL_SERVICE_NAME" .name) }}
    {{- include "troupe.env" . | trim | nindent 4 }}
    {{- end }}
  ports:
    - {name: rpc, containerPort: 7000, protocol: TCP}
    - {name: gossip, containerPort: 7000, protocol: UDP}
    - {name: metrics, containerPort: 9100, protocol: TCP}
    {{- if eq .name "gateway" }}
    - {name: gateway, containerPort: 8080, protocol: TCP}
    {{- end }}
  startupProbe:
    httpGet: {path: /live, port: 9100}
    periodSeconds: 1
    failureThreshold: 60
  readinessProbe:
    grpc: {port: 9100, service: /ready}  # unlike with httpGet, the reason for a failure appears in the pod's events
    periodSeconds: 2
    timeoutSeconds: 2
    failureThreshold: 2  # fails within minReadySeconds, so a pod that is ready only briefly does not advance a rollout
  livenessProbe:
    httpGet: {path: /metrics, port: 9100}  # unlike /live, this also fails if an event loop is blocked
    timeoutSeconds: 5
  volumeMounts:
    - {name: troupe-secrets, mountPath: /etc/troupe/secrets, readOnly: true}
    - {name: troupe-policies, mountPath: /etc/troupe/policies, readOnly: true}
    - {name: tmp, mountPath: /tmp}
    {{- range .volumeMounts }}
    - {{ toJson . }}
    {{- end }}
{{- end }}

{{/*
The container of an attached gRPC server. It gets no cluster key, and the sidecar's readiness includes its health.
*/}}
{{- define "troupe.grpcServerContainer" -}}
- name: server
  {{- include "troupe.containerBasics" .grpcServer | nindent 2 }}
  {{- range $field, $value := pick .grpcServer "command" "args" "startupProbe" "livenessProbe" }}
  {{ $field }}: {{ toJson $value }}
  {{- end }}
  {{- with .grpcServer.env }}
  env:
    {{- include "troupe.env" . | trim | nindent 4 }}
  {{- end }}
  lifecycle:
    preStop:
      sleep: {seconds: {{ div .terminationGracePeriodSeconds 2 }}}  # keeps serving while the sidecar drains
  volumeMounts:
    - {name: tmp, mountPath: /tmp}
    {{- range .grpcServer.volumeMounts }}
    - {{ toJson . }}
    {{- end }}
{{- end }}
