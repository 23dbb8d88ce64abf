{{/*
Names and labels. These templates take a dict with `root`, the top-level context, and `name`, such as "gateway".
*/}}
{{- define "troupe.fullname" -}}
{{- $fullname := printf "%s-%s" .root.Release.Name .name }}
{{- /* Kubernetes appends 11 characters to the name of a StatefulSet, in a label that can have 63. */}}
{{- if not (regexMatch "^[a-z][-a-z0-9]{0,51}$" $fullname) }}
{{- fail (print "the name " $fullname " must start with a letter, and have no dot and at most 52 characters; "
                "rename the release or the service") }}
{{- end }}
{{- $fullname }}
{{- end }}

{{- define "troupe.selectorLabels" -}}
app.kubernetes.io/name: {{ quote .name }}
app.kubernetes.io/instance: {{ quote .root.Release.Name }}
{{- end }}

{{- define "troupe.metadata" -}}
name: {{ include "troupe.fullname" . }}
namespace: {{ quote .root.Release.Namespace }}
labels:
  {{- include "troupe.selectorLabels" . | nindent 2 }}
  app.kubernetes.io/managed-by: {{ .root.Release.Service }}
  helm.sh/chart: {{ printf "%s-%s" .root.Chart.Name .root.Chart.Version | replace "+" "_" }}
{{- end }}

{{/*
A YAML map with the settings of each service and of the gateway, merged with the defaults.
*/}}
{{- define "troupe.workloads" -}}
{{- $workloads := deepCopy (.Values.services | default dict) }}
{{- if .Values.gateway.enabled }}
{{- $_ := set $workloads "gateway" .Values.gateway }}
{{- end }}
{{- range $name, $overrides := $workloads }}
{{ quote $name }}: {{ mergeOverwrite (deepCopy $.Values.defaults) $overrides | toJson }}
{{- end }}
{{- end }}

{{/*
The fields that all containers have. Takes settings with `image` and `resources`.
*/}}
{{- define "troupe.containerBasics" -}}
image: {{ printf "%s:%s" .image.repository .image.tag | quote }}
imagePullPolicy: {{ .image.pullPolicy | default "IfNotPresent" }}
resources: {{ .resources | default dict | toJson }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{/*
Turns a map of environment variables into list items.
*/}}
{{- define "troupe.env" -}}
{{- range $name, $value := . }}
- name: {{ quote $name }}
  {{ kindIs "map" $value | ternary "valueFrom" "value" }}: {{ toJson $value }}
{{- end }}
{{- end }}

{{/*
Turns a map of options into list items with flags. A list repeats its flag, and an empty one clears the default.
A value that may be empty is a separate item, because a flag must not end with "=". Not every pod has a zone label.
*/}}
{{- define "troupe.flags" -}}
{{- range $name, $value := . }}
{{- range kindIs "slice" $value | ternary $value (list $value) | default (list "") }}
{{- $text := kindIs "string" . | ternary . (toJson .) }}
{{- if or (eq $text "") (eq $name "zone") }}
- "--{{ $name }}"
- {{ quote $text }}
{{- else }}
- {{ printf "--%s=%s" $name $text | quote }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{/*
Writes the map `value` as TOML, with dotted keys that start with `path`. Helm's toToml would turn 2 into 2.0.
*/}}
{{- define "troupe.toml" -}}
{{- if kindIs "map" .value }}
{{- range $key, $value := .value }}
{{- include "troupe.toml" (dict "path" (printf "%s.%q" $.path $key) "value" $value) }}
{{- end }}
{{- else }}
{{ .path }} = {{ toJson .value }}
{{- end }}
{{- end }}
