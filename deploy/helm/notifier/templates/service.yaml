apiVersion: v1
kind: Service
metadata:
  name: {{ include "notifier.name" . }}
  labels: {{ include "notifier.labels" . }}
spec:
  selector: {{ include "notifier.labels" . }}
  ports:
    - {name: http, port: 8080, targetPort: http}
    - {name: admin, port: 8081, targetPort: admin}
    - {name: grpc, port: 8090, targetPort: grpc}
---
# No pod is ready during a database outage, which is when operators need the dashboard and metrics.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "notifier.name" . }}-admin
  labels: {{ include "notifier.adminLabels" . }}
spec:
  publishNotReadyAddresses: true
  selector: {{ include "notifier.labels" . }}
  ports:
    - {name: admin, port: 8081, targetPort: admin}
