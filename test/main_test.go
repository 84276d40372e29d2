// Package test checks the repository itself: its import graph, its links, and that no
// library can resend a request on its own. The subdirectories test the built binary.
package test

import (
	"log"
	"os"
	"testing"

	"github.com/notifier/notifier/internal/testkit/parallel"
)

func TestMain(m *testing.M) {
	if err := os.Chdir(".."); err != nil {
		log.Fatal(err)
	}
	parallel.Limit()
	os.Exit(m.Run())
}
