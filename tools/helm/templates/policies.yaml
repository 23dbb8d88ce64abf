# Nodes reload this file, so the pods have no checksum annotation that would restart them.
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "troupe.metadata" (dict "root" . "name" "policies") | nindent 2 }}
data:
  policies.toml: |
    # Generated from the value trafficPolicies.
    {{- with .Values.trafficPolicies }}
    {{- include "troupe.toml" (dict "path" "service" "value" .) | trim | nindent 4 }}
    {{- end }}
