{{- if .Values.gateway.enabled }}
{{- $object := dict "root" . "name" "gateway" }}
apiVersion: v1
kind: Service
metadata:
  {{- include "troupe.metadata" $object | nindent 2 }}
  {{- with .Values.gateway.service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.gateway.service.type }}
  selector:
    {{- include "troupe.selectorLabels" $object | nindent 4 }}
  ports:
    # A new name would remove the running pods from the Service, even if the new ones never start.
    - name: gateway
      port: {{ .Values.gateway.service.port }}
      targetPort: gateway
      protocol: TCP
{{- end }}
