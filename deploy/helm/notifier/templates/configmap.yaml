{{- $_ := required "config.api_keys is required: create an API key with \"notifier keys new\"" (.Values.config.api_keys | default "") }}
{{- range list "listen" "ledger" "claims" "watch" }}
  {{- if hasKey $.Values.config . }}
    {{- fail (printf "config.%s is set by the chart: remove it" .) }}
  {{- end }}
{{- end }}
{{- if and .Values.postgres.secret (ne .Values.mode "postgres") }}
  {{- fail "postgres.secret requires mode: postgres" }}
{{- end }}
{{- $paths := keys (.Values.files | default dict) }}
{{- range .Values.existingConfigMaps }}
  {{- range .items }}
    {{- if has .path $paths }}
      {{- fail (printf "existingConfigMaps: the path %s is used twice: remove one entry" .path) }}
    {{- end }}
    {{- $paths = append $paths .path }}
  {{- end }}
{{- end }}
{{- if not $paths }}
  {{- fail "files is required: add at least one policy and its templates, or list them in existingConfigMaps" }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "notifier.name" . }}
  labels: {{ include "notifier.labels" . }}
data:
  {{- include "notifier.configData" . | nindent 2 }}
  {{- if eq .Values.mode "postgres" }}
  migrate.yaml: |
    {{- include "notifier.migrateConfig" . | nindent 4 }}
  {{- end }}
