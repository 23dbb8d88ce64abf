# The name that nodes join by: the addresses of all pods of the cluster, whatever they serve. No call goes through it.
apiVersion: v1
kind: Service
metadata:
  name: demo-seeds
spec:
  clusterIP: None
  publishNotReadyAddresses: true  # a node is ready when it has joined, so it has to be found before
  selector: {app.kubernetes.io/part-of: demo}
  ports:
    - {name: links, port: 7000, protocol: TCP}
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
  minReadySeconds: 5  # above balancing.slow_start_window: a replica takes its share before the next one goes
  selector:
    matchLabels: {app.kubernetes.io/name: greeter}
  template:
    metadata:
      labels: {app.kubernetes.io/name: greeter, app.kubernetes.io/part-of: demo}
    spec:
      terminationGracePeriodSeconds: 30  # above drain_timeout, after which the program exits by itself
      automountServiceAccountToken: false
      securityContext:
        fsGroup: 65534  # root owns the files of a Secret; the node reads them through this group
      volumes:
        - name: keyring
          secret: {secretName: demo, defaultMode: 0440}  # the default, 0644, is refused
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
            - name: TROUPE_KEYRING  # a variable, so that the troupe command finds it too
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
            httpGet: {path: /metrics, port: 9100}  # unlike /live, it takes a turn of the event loop
            timeoutSeconds: 5
          lifecycle:
            preStop:
              exec:
                command: [sh, -c, 'troupe drain "$POD_NAME" --address "[$POD_IP]:7000" --reason "its pod ends"']
          resources:
            requests: {cpu: "1", memory: 512Mi}  # the weight; a limit of cpu would stop the node in each 100 ms
            limits: {memory: 1Gi}
          securityContext:
            runAsNonRoot: true
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
            seccompProfile: {type: RuntimeDefault}
