{{/* The number of bytes in a quantity. The API server rewrites quantities, such as 1.5Gi to 1536Mi. */}}
{{- define "notifier.bytes" -}}
{{- $suffix := regexFind "[A-Za-z]+$" . }}
{{- $units := dict "" 1 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 0x400 "Mi" 0x100000 "Gi" 0x40000000 "Ti" 0x10000000000 }}
{{- mulf (trimSuffix $suffix .) (get $units $suffix) | int64 }}
{{- end }}

{{/*
The spec of the SQLite volume claim. A StatefulSet's claim template is immutable, so an installed
one is kept. If the values differ from the actual claim, the upgrade fails before it changes anything.
*/}}
{{- define "notifier.claimSpec" -}}
{{- $name := include "notifier.name" . }}
{{- $size := .Values.sqlite.size }}
{{- $class := .Values.sqlite.storageClass | default "" }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
  {{- $installed := (first .spec.volumeClaimTemplates).spec }}
  {{- if ne $class ($installed.storageClassName | default "") }}
    {{- fail (printf "sqlite.storageClass cannot change from %q: to move the ledger, back it up and restore it into a new release" ($installed.storageClassName | default "")) }}
  {{- end }}
  {{- $bytes := include "notifier.bytes" $size }}
  {{- if ne $bytes (include "notifier.bytes" $installed.resources.requests.storage) }}
    {{- $claim := print "data-" $name "-0" }}
    {{- $actual := ((lookup "v1" "PersistentVolumeClaim" $.Release.Namespace $claim).spec | default $installed).resources.requests.storage }}
    {{- if lt (int64 $bytes) (include "notifier.bytes" $actual | int64) }}
      {{- fail (printf "sqlite.size is %s, but a volume cannot shrink: set it to %s" $size $actual) }}
    {{- else if ne $bytes (include "notifier.bytes" $actual) }}
      {{- fail (printf `sqlite.size is %s, but the volume has %s: first run kubectl patch pvc %s -n %s -p '{"spec":{"resources":{"requests":{"storage":"%s"}}}}'` $size $actual $claim $.Release.Namespace $size) }}
    {{- end }}
    {{- $size = $installed.resources.requests.storage }}
  {{- end }}
{{- end -}}
accessModes: [ReadWriteOnce]
resources:
  requests: {storage: {{ quote $size }}}
{{- with $class }}
storageClassName: {{ quote . }}
{{- end }}
{{- end }}
