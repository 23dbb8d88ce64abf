# The DNS name of this Service resolves to all nodes. They use it only to join; calls go directly from pod to pod.
apiVersion: v1
kind: Service
metadata:
  {{- include "troupe.metadata" (dict "root" . "name" "seeds") | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true  # a node becomes ready only after joining
  selector:
    app.kubernetes.io/instance: {{ quote .Release.Name }}
    app.kubernetes.io/component: troupe-node
  ports:
    - {name: rpc, port: 7000, protocol: TCP}
    - {name: metrics, port: 9100, protocol: TCP}
