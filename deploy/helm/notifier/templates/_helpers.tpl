{{- define "notifier.name" -}}
{{ contains "notifier" .Release.Name | ternary .Release.Name (print .Release.Name "-notifier") | trunc 52 | trimSuffix "-" }}
{{- end }}

{{/* The labels of the server's pods. Job and relay pods must not match them. */}}
{{- define "notifier.labels" -}}
{app.kubernetes.io/name: notifier, app.kubernetes.io/instance: {{ quote .Release.Name }}}
{{- end }}

{{/* The labels of the Service that includes pods that are not ready. */}}
{{- define "notifier.adminLabels" -}}
{app.kubernetes.io/name: notifier, app.kubernetes.io/instance: {{ quote .Release.Name }}, app.kubernetes.io/component: admin}
{{- end }}

{{/* The labels of the jobs' pods. They omit the instance, by which a pod anti-affinity may select. */}}
{{- define "notifier.jobLabels" -}}
{app.kubernetes.io/name: notifier-job}
{{- end }}

{{/* The labels that all relay pods share. */}}
{{- define "notifier.relayLabels" -}}
{app.kubernetes.io/name: notifier-relay, app.kubernetes.io/instance: {{ quote .Release.Name }}}
{{- end }}

{{- define "notifier.image" -}}
{{ required "image.repository is required: build deploy/Dockerfile and push it to your registry" .Values.image.repository }}:{{ required "image.tag is required" .Values.image.tag }}
{{- end }}

{{/* The ConfigMap key of a path. Keys cannot contain slashes; the hash keeps them unique. */}}
{{- define "notifier.fileKey" -}}
{{ replace "/" "." . }}-{{ sha256sum . | trunc 8 }}
{{- end }}

{{/* The labels and annotations of a pod. Takes the root context and the pod's own "labels" and "annotations". */}}
{{- define "notifier.podMetadata" -}}
{{- range list "name" "instance" "component" }}
  {{- if hasKey ($.root.Values.podLabels | default dict) (print "app.kubernetes.io/" .) }}
    {{- fail (printf "podLabels: app.kubernetes.io/%s is set by the chart: remove it" .) }}
  {{- end }}
{{- end -}}
labels: {{ merge (.labels | default "{}" | fromYaml) (.root.Values.podLabels | default dict) | toJson }}
annotations: {{ merge dict (.annotations | default dict) (.root.Values.podAnnotations | default dict) | toJson }}
{{- end }}

{{- define "notifier.podSettings" -}}
{{- with .Values.serviceAccountName -}}
serviceAccountName: {{ quote . }}
{{- else -}}
automountServiceAccountToken: false
{{- end }}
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

{{/* The affinity of a server or relay. An anti-affinity also repels the pods that it selects, so it must exempt the jobs. */}}
{{- define "notifier.affinity" -}}
{{- $affinity := deepCopy (. | default dict) }}
{{- $notJob := dict "key" "app.kubernetes.io/name" "operator" "NotIn" "values" (list "notifier-job") }}
{{- range $term := ($affinity.podAntiAffinity).requiredDuringSchedulingIgnoredDuringExecution }}
  {{- if kindIs "map" $term.labelSelector }}
    {{- $_ := set $term.labelSelector "matchExpressions" (append ($term.labelSelector.matchExpressions | default list) $notJob) }}
  {{- end }}
{{- end -}}
affinity: {{ toJson $affinity }}
{{- end }}

{{/* The rollout of a Deployment. If "affinity" can leave no node for an extra pod, an old pod must stop first. */}}
{{- define "notifier.strategy" -}}
{{- $exclusive := ((.affinity).podAntiAffinity).requiredDuringSchedulingIgnoredDuringExecution -}}
strategy:
  type: RollingUpdate
  rollingUpdate:
    maxSurge: 1
    maxUnavailable: {{ kindIs "invalid" .maxUnavailable | ternary (empty $exclusive | ternary 0 1) .maxUnavailable }}
{{- end }}

{{/* The start of a job's spec. Helm does not uninstall hooks, so a job must end and delete itself. */}}
{{- define "notifier.jobSettings" -}}
activeDeadlineSeconds: {{ .deadline }}
ttlSecondsAfterFinished: 3600
template:
  metadata:
    {{- include "notifier.podMetadata" (dict "root" .root "labels" (include "notifier.jobLabels" .)) | nindent 4 }}
  spec:
    {{- include "notifier.podSettings" .root | nindent 4 }}
    affinity: {{ pick (.root.Values.affinity | default dict) "nodeAffinity" | toJson }}
    restartPolicy: Never
{{- end }}

{{/* Spreads the pods that have "labels". Each revision is spread separately, so that a rollout ends balanced. */}}
{{- define "notifier.spread" -}}
{{- $defaults := dict "maxSkew" 1 "whenUnsatisfiable" "ScheduleAnyway" "matchLabelKeys" (list "pod-template-hash") -}}
topologySpreadConstraints:
  {{- range .root.Values.topologySpreadConstraints | default (list (dict "topologyKey" "kubernetes.io/hostname")) }}
  {{- $selector := .labelSelector | default (printf "matchLabels: %s" $.labels | fromYaml) }}
  - {{ merge (dict "labelSelector" $selector) (deepCopy .) $defaults | toJson }}
  {{- end }}
{{- end }}

{{/* The annotations of a hook. Hooks run in the order of their weights. */}}
{{- define "notifier.hook" -}}
helm.sh/hook: pre-install,pre-upgrade
helm.sh/hook-weight: {{ quote . }}
helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
{{- end }}

{{/* The server's configuration. */}}
{{- define "notifier.config" -}}
listen: {http: "0.0.0.0:8080", admin: "0.0.0.0:8081", grpc: "0.0.0.0:8090"}
watch: true
{{- if eq .Values.mode "postgres" }}
ledger: file:notifier-stores/ledger-url
claims: file:notifier-stores/redis-url
{{- else }}
ledger: sqlite:/var/lib/notifier/notifier.db
{{- end }}
{{ toYaml .Values.config }}
{{- end }}

{{/* The ConfigMap entries for the configuration and the files. Running pods mount the key server.yaml, and could not
restart during a rollout if it were renamed. */}}
{{- define "notifier.configData" -}}
server.yaml: |
  {{- include "notifier.config" . | nindent 2 }}
{{- range $path, $text := .Values.files }}
{{ include "notifier.fileKey" $path }}: {{ quote $text }}
{{- end }}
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

{{/* The volume with the server's files. "name" is a ConfigMap with notifier.configData. */}}
{{- define "notifier.serverVolume" -}}
{{ include "notifier.configVolume" .root }}
      {{- if eq .root.Values.mode "postgres" }}
      - secret:
          name: {{ quote .root.Values.postgres.secret }}
          items:
            - {key: ledger-url, path: notifier-stores/ledger-url}
            - {key: redis-url, path: notifier-stores/redis-url}
      {{- end }}
      - configMap:
          name: {{ .name }}
          items:
            - {key: server.yaml, path: notifier.yaml}
            {{- range $path, $_ := .root.Values.files }}
            - {key: {{ include "notifier.fileKey" $path }}, path: {{ $path }}}
            {{- end }}
      {{- range .root.Values.existingConfigMaps }}
      - configMap: {{ toJson . }}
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

{{/* The oldest schema version whose nodes can run beside this chart's image. See oldestNode in the Postgres ledger. */}}
{{- define "notifier.oldestNode" }}29{{ end }}

{{/* "true" if the installed pods cannot run on the new schema, so that all of them must stop before the migration. */}}
{{- define "notifier.mustStopNodes" -}}
{{- if eq .Values.mode "postgres" }}
  {{- with lookup "apps/v1" "Deployment" .Release.Namespace (include "notifier.name" .) }}
    {{- if lt (dig "metadata" "annotations" "notifier/oldest-node" "0" . | int) (include "notifier.oldestNode" $ | int) }}true{{ end }}
  {{- end }}
{{- end }}
{{- end }}

{{/* The configuration of "notifier migrate". */}}
{{- define "notifier.migrateConfig" -}}
ledger: ${LEDGER_URL}
claims: ${REDIS_URL}
{{- end }}

{{/* The arguments of "notifier migrate". */}}
{{- define "notifier.migrateArgs" -}}
{{- $events := false }}
{{- range .Values.config.tenants }}
  {{- $events = or $events (hasKey (default dict .) "events") }}
{{- end -}}
[migrate, -config, /etc/notifier/notifier.yaml{{ if $events }}, -events{{ end }}]
{{- end }}

{{/* The environment of a container that connects as the ledger's owner. */}}
{{- define "notifier.ownerEnv" -}}
{{- $pg := .Values.postgres -}}
env:
  - {name: LEDGER_URL, valueFrom: {secretKeyRef: {name: {{ $pg.ownerSecret | default $pg.secret | quote }}, key: ledger-url}}}
  - {name: REDIS_URL, valueFrom: {secretKeyRef: {name: {{ quote $pg.secret }}, key: redis-url}}}
  {{- range .Values.env }}
  - {{ toJson . }}
  {{- end }}
{{- end }}
