#!/bin/sh
# Replaces the SQLite ledger of the release "notifier" with a backup, in kubectl's current context
# and namespace. The replaced ledger stays on the volume, under a name that the server recognizes
# as that of "notifier restore". notifier.journal stays in place, to repair the backup.
# See docs/operations/kubernetes.md.
set -eu

[ $# -eq 1 ] || { echo "usage: $0 BACKUP" >&2; exit 2; }
backup=$1
pod=$(dirname "$0")/volume-pod.yaml

# Check the backup and the permission to create the pod before stopping the server.
header=$(head -c 15 "$backup")
[ "$header" = 'SQLite format 3' ] || { echo "$backup is not a SQLite backup" >&2; exit 1; }
kubectl apply --dry-run=server -f "$pod"

kubectl scale statefulset/notifier --replicas=0
kubectl wait --for=delete --timeout=5m pod/notifier-0
kubectl apply -f "$pod"
kubectl wait --for=condition=Ready --timeout=5m pod/notifier-volume
kubectl exec -i notifier-volume -- sh -ec '
	umask 077
	cat >new
	[ $(wc -c <new) -eq $1 ] || { echo "the upload is incomplete" >&2; exit 1; }
	saved=$(printf "before-restore-%s.%06dZ" "$(date -u +%Y%m%dT%H%M%S)" $(($$ % 1000000)))
	mkdir "$saved"
	for file in notifier.db*; do [ ! -e "$file" ] || mv "$file" "$saved"; done
	mv new notifier.db' sh "$(wc -c <"$backup")" <"$backup"

kubectl delete pod/notifier-volume
kubectl scale statefulset/notifier --replicas=1
kubectl rollout status --timeout=5m statefulset/notifier
