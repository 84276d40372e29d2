#!/usr/bin/env bash
# Regenerates the Go code of the gRPC API. It uses Debian's protoc and the plugin
# versions in go.mod, so that the output is reproducible.
set -euo pipefail
cd "$(dirname "$0")"

# protoc finds the types of google/protobuf beside itself. Debian has them in a package
# of their own.
usable() {
	local protoc
	protoc=$(command -v protoc) && [ -e "$(dirname "$protoc")/../include/google/protobuf/duration.proto" ]
}

if ! usable; then
	command -v apt-get >/dev/null || { echo "protoc is missing, or its include folder. Install: protobuf-compiler libprotobuf-dev" >&2; exit 1; }
	as_root=()
	[ "$(id -u)" -eq 0 ] || as_root=(sudo -n)
	install=("${as_root[@]}" env DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends protobuf-compiler libprotobuf-dev)
	# The lists of packages may be old, or absent as in an image.
	"${install[@]}" || { "${as_root[@]}" apt-get update -q && "${install[@]}"; }
fi

protoc --proto_path=. \
	--plugin=protoc-gen-go="$(go tool -n protoc-gen-go)" --go_out=. --go_opt=paths=source_relative \
	--plugin=protoc-gen-go-grpc="$(go tool -n protoc-gen-go-grpc)" --go-grpc_out=. --go-grpc_opt=paths=source_relative \
	notifier/v1/*.proto
