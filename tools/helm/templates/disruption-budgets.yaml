{{- range $name, $workload := include "troupe.workloads" . | fromYaml }}
{{- $object := dict "root" $ "name" $name }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "troupe.metadata" $object | nindent 2 }}
spec:
  maxUnavailable: {{ $workload.disruptionBudget.maxUnavailable }}
  unhealthyPodEvictionPolicy: AlwaysAllow  # a pod that never becomes ready must not block the drain of its machine
  selector:
    matchLabels:
      {{- include "troupe.selectorLabels" $object | nindent 6 }}
{{- end }}
