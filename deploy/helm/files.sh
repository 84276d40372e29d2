#!/usr/bin/env bash
# Prints the argument of --set-file that loads DIR/policies and DIR/templates into the chart:
#
#	helm upgrade notifier deploy/helm/notifier -f values.yaml --set-file "$(deploy/helm/files.sh DIR)"
set -euo pipefail

dir=${1:-.}
if [ ! -d "$dir/policies" ] || [ ! -d "$dir/templates" ]; then
	echo "$0: $dir must contain the directories policies and templates" >&2
	# The caller cannot see the exit status, so print an argument that Helm rejects.
	echo invalid
	exit 1
fi

# Helm splits keys at dots and pairs at commas.
(cd "$dir" && find -L policies templates -name '.*' -prune -o -type f -print) | sort | while IFS= read -r path; do
	file=$dir/$path
	printf 'files.%s=%s\n' "${path//./\\.}" "${file//,/\\,}"
done | paste -sd, -
