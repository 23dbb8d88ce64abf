# The test adds these values to those of `troupe new`.
defaults:
  resources:
    requests: {cpu: 50m, memory: 256Mi}
    limits: {memory: 256Mi}

services:
  shop:
    command: [backend]
  counter:
    command: [backend]
    replicas: 3
    storeOption: store
  relay:
    grpcServer:
      image: {repository: relay, tag: test}
      port: 50051
      resources:
        requests: {cpu: 50m}
    options:
      outbound: 127.0.0.1:50052
      proto: /protos/relay.proto  # not needed if the server has reflection
    volumes: [{name: protos, configMap: {name: protos}}]
    volumeMounts: [{name: protos, mountPath: /protos}]

gateway:
  tlsSecretName: demo-tls
  options:
    gateway.expose: [demo.*]

trafficPolicies:
  demo.Shop:
    method:
      browse: {timeout: 5s, max_attempts: 4}

postgresql:
  bundled:
    enabled: true
    image: {repository: postgres, tag: test}
