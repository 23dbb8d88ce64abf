# One release is one Troupe cluster, which gets the name of the release. Troupe's Kubernetes guide has examples.

# The chart refers to Secrets, but never creates one. An upgrade, a rollback or a GitOps tool therefore cannot replace a
# key, and Helm's history holds none. In each reference to a Secret, an empty name means the name of the release.
#
# This one holds the cluster key, as `troupe keyring new` prints it.
keyringSecret: {name: "", key: keyring}

# The settings of all services and of the gateway. Each can override them: maps are merged, and lists are replaced.
defaults:
  image:
    repository: ""
    tag: ""  # to pin a digest, write TAG@sha256:DIGEST
    pullPolicy: IfNotPresent
  imagePullSecrets: []
  replicas: 2
  # If true, the chart leaves the number of replicas to your HorizontalPodAutoscaler.
  autoscaled: false
  # The number or percentage of pods that evictions may take at once. A rollout always starts a new pod first.
  disruptionBudget: {maxUnavailable: 1}
  # Node options and the program's own options, by their full names with underscores, as in `retry.max_attempts: 2`.
  # The gateway and the sidecars get these too. Quote strings and long numbers: Helm reads 1.10 as 1.1, and NO as false.
  options:
    log_format: json
  # Environment variables. A value is a string, or a source such as {secretKeyRef: {name: api, key: token}}.
  env: {}
  # A node takes 75% of the memory limit as its budget. There is no CPU limit, because throttling would pause the node.
  resources:
    requests: {cpu: 250m, memory: 512Mi}
    limits: {memory: 512Mi}
  # The chart derives the option drain_timeout from this time.
  terminationGracePeriodSeconds: 30
  # A pod gets a token for the Kubernetes API only if you name its ServiceAccount.
  serviceAccountName: ""
  podSecurityContext:
    runAsNonRoot: true
    runAsUser: 65534
    runAsGroup: 65534
    fsGroup: 65534  # root owns the files of a Secret, and the node reads them through this group
    seccompProfile: {type: RuntimeDefault}
  podLabels: {}
  podAnnotations: {}
  volumes: []
  volumeMounts: []
  priorityClassName: ""
  nodeSelector: {}
  tolerations: []
  affinity: {}
  # By default, Kubernetes prefers to spread the pods of a Deployment over zones and machines, but does not insist.
  topologySpreadConstraints: []

# Each entry becomes a Deployment named RELEASE-NAME. It accepts the keys of `defaults`, and these:
#
#   cart:
#     command: [cart]     # the program, which must link troupe::monitoring; by default, the image's entry point
#     storeOption: store  # for virtual actors: the option of the program that gets the URL of PostgreSQL
#   prices:
#     grpcServer:         # runs this container, with `troupe attach` as its sidecar; the other keys are the sidecar's
#       image: {repository: prices, tag: v1}
#       port: 50051       # the port on 127.0.0.1
#       # optional: command, args, env, resources, volumeMounts, startupProbe and livenessProbe
services: {}

# The gateway for HTTP and gRPC, with the dashboard. It also accepts the keys of `defaults`.
gateway:
  enabled: true
  # One bearer token per line, as in "operator:ann TOKEN" or "client:web TOKEN". The dashboard needs an operator's.
  tokensSecret: {name: "", key: tokens}
  # A Secret of the type kubernetes.io/tls. Without one, the gateway serves plain HTTP, for an ingress that ends TLS.
  tlsSecretName: ""
  # How long a stopping gateway still accepts connections, while kube-proxy and load balancers remove its address.
  shutdownDelaySeconds: 5
  service:
    type: ClusterIP
    port: 8080
    annotations: {}

# The traffic policy of each Troupe service. Running nodes reload it, so a change restarts no pod. For example:
#
#   shop.Cart:
#     timeout: 500ms
#     method:
#       get: {hedge: true}
trafficPolicies: {}

# The store of the services that have a storeOption. Set either `url` or `bundled.enabled`.
postgresql:
  # Your own database, without the password, as in postgresql://shop@db1,db2/shop?sslmode=require.
  url: ""
  passwordSecret: {name: "", key: postgresql-password}
  # A single server without a standby, TLS or backups, for trials and test environments with up to 30 actor pods.
  # Do not change its major version, storage or storageClassName after the installation.
  bundled:
    enabled: false
    image: {repository: docker.io/library/postgres, tag: "17", pullPolicy: IfNotPresent}
    storage: 8Gi
    storageClassName: ""  # empty means the cluster's default
    resources:
      requests: {cpu: 250m, memory: 512Mi}
      limits: {memory: 512Mi}
    podSecurityContext:
      runAsNonRoot: true
      runAsUser: 999  # the user postgres of the image
      runAsGroup: 999
      fsGroup: 999
      seccompProfile: {type: RuntimeDefault}
