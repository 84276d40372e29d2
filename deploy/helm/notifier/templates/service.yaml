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
