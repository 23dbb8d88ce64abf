{{- $bundled := .Values.postgresql.bundled }}
{{- if $bundled.enabled }}
{{- $object := dict "root" . "name" "postgresql" }}
# This Service has a cluster IP, so that nodes need not wait for DNS caches when the pod is replaced.
apiVersion: v1
kind: Service
metadata:
  {{- include "troupe.metadata" $object | nindent 2 }}
spec:
  selector:
    {{- include "troupe.selectorLabels" $object | nindent 4 }}
  ports:
    - {name: postgresql, port: 5432, protocol: TCP}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "troupe.metadata" $object | nindent 2 }}
spec:
  serviceName: {{ include "troupe.fullname" $object }}
  replicas: 1
  selector:
    matchLabels:
      {{- include "troupe.selectorLabels" $object | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "troupe.selectorLabels" $object | nindent 8 }}
        app.kubernetes.io/component: database
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        {{- toYaml $bundled.podSecurityContext | nindent 8 }}
      {{- with .Values.defaults.imagePullSecrets }}
      imagePullSecrets: {{ toJson . }}
      {{- end }}
      containers:
        - name: postgresql
          {{- include "troupe.containerBasics" $bundled | nindent 10 }}
          command:
            - bash
            - -euc
            - |
              # The directory gets its name only when it is complete, so an interrupted first start does no harm.
              if [ ! -d "$PGDATA" ]; then
                rm -rf "$PGDATA.new"
                initdb "$PGDATA.new" --encoding UTF8 --auth scram-sha-256 \
                  --username troupe --pwfile <(printenv PGPASSWORD)
                echo 'host all all all scram-sha-256' >>"$PGDATA.new/pg_hba.conf"
                mv "$PGDATA.new" "$PGDATA"
                sync --file-system "$PGDATA"
              fi
              chmod 700 "$PGDATA"  # fsGroup makes it writable for the group, which PostgreSQL rejects
              # Each node opens 6 connections, so the default limit would stop a rollout at 16 pods.
              exec postgres -c listen_addresses='*' -c unix_socket_directories= -c max_connections=200
          env:
            - {name: PGDATA, value: /data/postgresql}
            - name: PGPASSWORD
              valueFrom:
                secretKeyRef:
                  name: {{ .Values.postgresql.passwordSecret.name | default .Release.Name | quote }}
                  key: {{ quote .Values.postgresql.passwordSecret.key }}
          ports:
            - {name: postgresql, containerPort: 5432, protocol: TCP}
          readinessProbe:
            exec:
              command: [pg_isready, --host=localhost, --username=troupe, --dbname=postgres]
            periodSeconds: 2
            timeoutSeconds: 5
          lifecycle:
            # On SIGTERM, PostgreSQL would wait for the nodes to disconnect.
            preStop:
              exec:
                command: [pg_ctl, stop, --mode=fast, --no-wait]
          volumeMounts:
            - {name: data, mountPath: /data}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $bundled.storageClassName }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ $bundled.storage }}}
{{- end }}
