# A headless Service for seed discovery. Its DNS name resolves to all pods of the cluster, whichever services they
# host. Nodes use it only to join; calls go directly from pod to pod.
apiVersion: v1
kind: Service
metadata:
  name: demo-seeds
spec:
  clusterIP: None
  publishNotReadyAddresses: true  # a node becomes ready only after joining, so seeds must resolve earlier
  selector: {app.kubernetes.io/part-of: demo}
  ports:
    - {name: rpc, port: 7000, protocol: TCP}
    - {name: gossip, port: 7000, protocol: UDP}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: greeter
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: greeter}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: greeter
spec:
  serviceName: demo-seeds
  replicas: 3
  minReadySeconds: 5  # exceeds balancing.slow_start_window, so a pod is at full load before the next one stops
  selector:
    matchLabels: {app.kubernetes.io/name: greeter}
  template:
    metadata:
      labels: {app.kubernetes.io/name: greeter, app.kubernetes.io/part-of: demo}
    spec:
      terminationGracePeriodSeconds: 30  # exceeds drain_timeout, after which the process exits on its own
      automountServiceAccountToken: false
      securityContext:
        fsGroup: 65534  # root owns the files of a Secret; the node reads them through this group
      volumes:
        - name: keyring
          secret: {secretName: demo, defaultMode: 0440}  # the node rejects the default mode, 0644
      containers:
        - name: greeter
          image: demo:1
          args:
            - --cluster=demo
            - --name=$(POD_NAME)
            - --listen=[$(POD_IP)]:7000  # IPv6 needs the brackets, and IPv4 accepts them
            - --metrics-listen=[$(POD_IP)]:9100
            - --join=demo-seeds:7000
            - --log-format=json
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_IP
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            - name: TROUPE_KEYRING  # set in the environment, so that the troupe CLI also uses it
              value: /etc/troupe/keyring/key
          volumeMounts:
            - {name: keyring, mountPath: /etc/troupe/keyring, readOnly: true}
          ports:
            - {name: metrics, containerPort: 9100}
          startupProbe:
            httpGet: {path: /live, port: 9100}
            periodSeconds: 1
            failureThreshold: 60
          readinessProbe:
            httpGet: {path: /ready, port: 9100}
            periodSeconds: 2
          livenessProbe:
            httpGet: {path: /metrics, port: 9100}  # unlike /live, this fails if the event loop is stuck
            timeoutSeconds: 5
          lifecycle:
            preStop:
              exec:
                command: [sh, -c, 'troupe drain "$POD_NAME" --address "[$POD_IP]:7000" --reason "pod terminating"']
          resources:
            # No CPU limit: CFS throttling could pause the node in every 100 ms period.
            requests: {cpu: "1", memory: 512Mi}
            limits: {memory: 1Gi}
          securityContext:
            runAsNonRoot: true
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
            seccompProfile: {type: RuntimeDefault}
