# The cluster has no provisioner, so this is the only volume that a pod can claim.
apiVersion: v1
kind: PersistentVolume
metadata:
  name: local
spec:
  capacity: {storage: 100Gi}
  accessModes: [ReadWriteOnce]
  local: {path: /run/cluster/volume}
  nodeAffinity:
    required:
      nodeSelectorTerms:
        - matchExpressions: [{key: kubernetes.io/hostname, operator: Exists}]
