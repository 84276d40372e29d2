// Command with runs another command with a temporary Postgres database and Redis, whose URLs it
// passes in LEDGER and CLAIMS. It removes both when the command exits.
//
//	go run ./internal/testkit/servertest/with -- sh -c 'notifier bench -ledger "$LEDGER" -claims "$CLAIMS"'
//
// It is meant for benchmarks, so Postgres is durable and tuned for a high write load.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"syscall"

	"github.com/notifier/notifier/internal/testkit/servertest"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintf(os.Stderr, "with: %v\n", err)
		os.Exit(1)
	}
}

func run(args []string) (err error) {
	if len(args) > 0 && args[0] == "--" {
		args = args[1:]
	}
	if len(args) == 0 {
		return errors.New("name a command to run")
	}
	// Ctrl-C also interrupts the child command. Wait for it to exit before stopping the servers.
	signal.Notify(make(chan os.Signal, 1), os.Interrupt)
	db, err := servertest.StartPostgres("max_wal_size=8GB", "checkpoint_timeout=15min", "wal_compression=lz4", "shared_buffers=512MB",
		"dynamic_shared_memory_type=posix")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Stop()) }()
	ledger, err := db.CreateDatabase()
	if err != nil {
		return err
	}
	redis, err := servertest.StartRedis()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, redis.Stop()) }()
	terminated, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	cmd := exec.CommandContext(terminated, args[0], args[1:]...)
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	cmd.Env = append(os.Environ(), "LEDGER="+ledger, "CLAIMS="+redis.URL())
	return cmd.Run()
}
