{{- if (.Values.serviceMonitor).enabled }}
{{- $monitor := .Values.serviceMonitor }}
{{- $labels := merge (include "notifier.labels" . | fromYaml) ($monitor.labels | default dict) | toJson }}
{{- $installation := print .Release.Namespace "-" .Release.Name }}
# The alert rules expect one job per installation. Its name starts with "notifier", and a relay's must not.
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "notifier.name" . }}
  labels: {{ $labels }}
spec:
  selector:
    matchLabels: {{ include "notifier.adminLabels" . }}
  endpoints:
    - port: admin
      authorization:
        credentials:
          name: {{ required "serviceMonitor.secret is required: name a Secret whose key api-key has the metrics scope" $monitor.secret | quote }}
          key: api-key
      {{- if (.Values.config.tls).cert_file }}
      scheme: https
      tlsConfig: {{ $monitor.tlsConfig | default dict | toJson }}
      {{- end }}
      relabelings:
        - {targetLabel: job, replacement: "notifier-{{ $installation }}"}
{{- if .Values.relays }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "notifier.name" . }}-relay
  labels: {{ $labels }}
spec:
  selector:
    matchLabels: {{ include "notifier.relayLabels" . }}
  endpoints:
    - port: metrics
      relabelings:
        - sourceLabels: [__meta_kubernetes_pod_label_app_kubernetes_io_component]
          targetLabel: job
          replacement: "relay-{{ $installation }}-$1"
        # Identifies a relay that has never started.
        - {targetLabel: app, replacement: notifier-relay}
{{- end }}
{{- end }}
