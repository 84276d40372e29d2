{{- if not .Values.skipCheck }}
{{- $name := print (include "notifier.name" .) "-check" }}
# During a hook, the release's ConfigMap is missing or still has the previous files, so the job has its own copy.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{ include "notifier.labels" . }}
  annotations:
    {{- include "notifier.hook" -3 | nindent 4 }}
data:
  {{- include "notifier.configData" . | nindent 2 }}
---
# Runs before the migration, so that a failed check changes nothing.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}
  labels: {{ include "notifier.labels" . }}
  annotations:
    {{- include "notifier.hook" -2 | nindent 4 }}
spec:
  backoffLimit: 0
  {{- include "notifier.jobSettings" (dict "root" . "deadline" 900) | nindent 2 }}
      containers:
        - name: check
          image: {{ include "notifier.image" . | quote }}
          args: [check, -config, /etc/notifier/notifier.yaml]
          {{- include "notifier.containerSettings" . | nindent 10 }}
          {{- with .Values.env }}
          env: {{ toJson . }}
          {{- end }}
          volumeMounts:
            - {name: config, mountPath: /etc/notifier, readOnly: true}
      volumes:
        {{- include "notifier.serverVolume" (dict "root" . "name" $name) | nindent 8 }}
{{- end }}
