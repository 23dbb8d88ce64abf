# A gRPC server with `troupe attach` as its sidecar. It joins the cluster of examples/kubernetes, whose manifest also
# shows the probes and the security settings for production.
apiVersion: v1
kind: Pod
metadata:
  name: prices
  labels: {app.kubernetes.io/part-of: demo}
spec:
  securityContext:
    fsGroup: 65534
  volumes:
    - name: keyring
      secret: {secretName: demo, defaultMode: 0440}
  containers:
    - name: server
      image: prices:1  # listens on 127.0.0.1:50051, and makes its own calls to 127.0.0.1:50052
      lifecycle:
        preStop:
          exec: {command: [sleep, "12"]}  # lets the sidecar finish its calls first
    - name: troupe
      image: troupe:1  # an image with the package troupe
      command: [troupe-attach, 127.0.0.1:50051]
      args:
        - --outbound=127.0.0.1:50052
        - --cluster=demo
        - --join=demo-seeds:7000
        - --listen=[$(POD_IP)]:7000
        - --metrics-listen=[$(POD_IP)]:9100
        - --keyring=/etc/troupe/keyring/key
      env:
        - name: POD_IP
          valueFrom: {fieldRef: {fieldPath: status.podIP}}
      volumeMounts:
        - {name: keyring, mountPath: /etc/troupe/keyring, readOnly: true}
      readinessProbe:
        httpGet: {path: /ready, port: 9100}
