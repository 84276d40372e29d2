{{- $tls := .Values.config.tls | default dict }}
{{- range $name, $relay := .Values.relays }}
{{- if and $tls.client_ca_file (not .server) }}
  {{- fail (printf "relays.%s.server is required with config.tls.client_ca_file: the relay has no client certificate, so name a proxy that has one" $name) }}
{{- end }}
{{- $server := .server | default (printf "%s://%s:8080" (empty $tls.cert_file | ternary "http" "https") (include "notifier.name" $)) }}
{{- $labels := set (include "notifier.relayLabels" $ | fromYaml) "app.kubernetes.io/component" $name | toJson }}
{{- $affinity := dig "affinity" $.Values.affinity $relay }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "notifier.name" $ }}-relay-{{ $name }}
  labels: {{ $labels }}
spec:
  replicas: {{ dig "replicas" 1 $relay }}
  {{- include "notifier.strategy" (dict "affinity" $affinity) | nindent 2 }}
  selector:
    matchLabels: {{ $labels }}
  template:
    metadata:
      {{- include "notifier.podMetadata" (dict "root" $ "labels" $labels) | nindent 6 }}
    spec:
      {{- include "notifier.podSettings" $ | nindent 6 }}
      {{- include "notifier.affinity" $affinity | nindent 6 }}
      {{- include "notifier.spread" (dict "root" $ "labels" $labels) | nindent 6 }}
      containers:
        - name: relay
          image: {{ include "notifier.image" $ | quote }}
          args: {{ concat (list "relay" "-server" $server "-listen" "0.0.0.0:9090") (.args | default list) | toJson }}
          {{- include "notifier.containerSettings" $ | nindent 10 }}
          env:
            - {name: NOTIFIER_RELAY_SOURCE, value: "file:/etc/notifier/source-url"}
            - {name: NOTIFIER_API_KEY, valueFrom: {secretKeyRef: {name: {{ quote .secret }}, key: api-key}}}
            {{- range .env }}
            - {{ toJson . }}
            {{- end }}
          ports:
            - {name: metrics, containerPort: 9090}
          # /healthz fails while the source is unavailable, which a restart does not fix.
          readinessProbe:
            httpGet: {port: metrics, path: /healthz}
            timeoutSeconds: 5
          volumeMounts:
            - {name: secret, mountPath: /etc/notifier, readOnly: true}
      volumes:
        - name: secret
          projected:
            defaultMode: 288 # 0440
            sources:
              - secret: {name: {{ quote .secret }}}
{{- end }}
{{- if .Values.relays }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "notifier.name" . }}-relay
  labels: {{ include "notifier.relayLabels" . }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ include "notifier.relayLabels" . }}
  ports:
    - {name: metrics, port: 9090, targetPort: metrics}
{{- end }}
