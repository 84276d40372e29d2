{{- $_ := required "config.api_keys is required: create an API key with \"notifier keys new\"" (.Values.config.api_keys | default "") }}
{{- range list "listen" "ledger" "claims" "watch" }}
  {{- if hasKey $.Values.config . }}
    {{- fail (printf "config.%s is set by the chart: remove it" .) }}
  {{- end }}
{{- end }}
{{- if and .Values.postgres.secret (ne .Values.mode "postgres") }}
  {{- fail "postgres.secret requires mode: postgres" }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "notifier.name" . }}
  labels: {{ include "notifier.labels" . }}
data:
  notifier.yaml: |
    listen: {http: "0.0.0.0:8080", admin: "0.0.0.0:8081", grpc: "0.0.0.0:8090"}
    watch: true
    {{- if eq .Values.mode "postgres" }}
    ledger: ${LEDGER_URL}
    claims: ${REDIS_URL}
    {{- else }}
    ledger: sqlite:/var/lib/notifier/notifier.db
    {{- end }}
    {{- toYaml .Values.config | nindent 4 }}
  {{- range $path, $text := required "files is required: add at least one policy and its templates" (.Values.files | default "") | default dict }}
  {{ include "notifier.fileKey" $path }}: {{ quote $text }}
  {{- end }}
