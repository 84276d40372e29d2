// Command notifier delivers push notifications, email, SMS and webhooks at most once
// or at least once. Run "notifier -h" for a list of commands.
package main

import (
	"os"

	"github.com/notifier/notifier/internal/cli"
)

// Release builds set these with -ldflags "-X main.version=v1.2.3 -X main.commit=0123abc".
var version, commit string

func main() {
	os.Exit(cli.Main(version, commit))
}
