{{- define "notifier.name" -}}
{{ contains "notifier" .Release.Name | ternary .Release.Name (print .Release.Name "-notifier") | trunc 52 | trimSuffix "-" }}
{{- end }}

{{/* The labels of the server's pods. The migration pod must not match them. */}}
{{- define "notifier.labels" -}}
{app.kubernetes.io/name: notifier, app.kubernetes.io/instance: {{ quote .Release.Name }}}
{{- end }}

{{- define "notifier.image" -}}
{{ required "image.repository is required: build deploy/Dockerfile and push it to your registry" .Values.image.repository }}:{{ required "image.tag is required" .Values.image.tag }}
{{- end }}

{{/* The ConfigMap key of a path. Keys cannot contain slashes; the hash keeps them unique. */}}
{{- define "notifier.fileKey" -}}
{{ replace "/" "." . }}-{{ sha256sum . | trunc 8 }}
{{- end }}

{{- define "notifier.podSettings" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{ pick .Values "imagePullSecrets" "nodeSelector" "tolerations" | toYaml }}
{{- end }}

{{- define "notifier.containerSettings" -}}
securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
resources: {{ toJson .Values.resources }}
{{- end }}

{{/* One volume for a ConfigMap and the Secrets. The caller appends the ConfigMap. */}}
{{- define "notifier.configVolume" -}}
- name: config
  projected:
    defaultMode: 288 # 0440
    sources:
      {{- range .Values.secrets }}
      - secret: {name: {{ quote . }}}
      {{- end }}
{{- end }}

{{/* The kubelet has no client certificate, so with mutual TLS it can only connect. */}}
{{- define "notifier.probe" -}}
{{- if (.tls).client_ca_file -}}
tcpSocket: {port: http}
{{- else -}}
httpGet: {port: http, path: {{ .path }}, scheme: {{ if (.tls).cert_file }}HTTPS{{ else }}HTTP{{ end }}}
{{- end }}
timeoutSeconds: 5
{{- end }}
