// Command river is the baseline of "make compare": the sender that a team would build on a job queue. An HTTP handler
// inserts a unique job into River, and a worker sends it to APNs.
//
// It is a separate module, so that River is not a dependency of notifier.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log"
	"log/slog"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"
	"github.com/riverqueue/river/rivermigrate"
)

func main() {
	listen := flag.String("listen", "", "the HTTP `address`")
	database := flag.String("database", "", "the Postgres `URL`")
	endpoint := flag.String("apns", "", "the provider's `URL`")
	keyFile := flag.String("key", "", "the `file` with the APNs signing key")
	caFile := flag.String("ca", "", "the `file` with the provider's CA certificate")
	attempts := flag.Int("attempts", river.MaxAttemptsDefault, "the maximum attempts of a job; 1 means at most once")
	flag.Parse()
	if *listen == "" || *database == "" || *endpoint == "" {
		log.Fatal("-listen, -database and -apns are required")
	}

	worker, err := newPushWorker(*endpoint, *keyFile, *caFile)
	if err != nil {
		log.Fatal(err)
	}
	ctx := context.Background()
	queue, err := openQueue(ctx, *database, *attempts, worker)
	if err != nil {
		log.Fatal(err)
	}
	if err := serve(ctx, *listen, queue); err != nil {
		log.Fatal(err)
	}
}

// openQueue returns a client that is tuned to keep up with the load, and to rescue a killed worker's jobs within a run.
func openQueue(ctx context.Context, database string, attempts int, worker *pushWorker) (*river.Client[pgx.Tx], error) {
	config, err := pgxpool.ParseConfig(database)
	if err != nil {
		return nil, err
	}
	config.MaxConns = 15
	pool, err := pgxpool.NewWithConfig(ctx, config)
	if err != nil {
		return nil, err
	}
	driver := riverpgxv5.New(pool)
	migrator, err := rivermigrate.New(driver, nil)
	if err != nil {
		return nil, err
	}
	if _, err := migrator.Migrate(ctx, rivermigrate.DirectionUp, nil); err != nil {
		return nil, fmt.Errorf("migrate: %w", err)
	}
	workers := river.NewWorkers()
	river.AddWorker(workers, worker)
	return river.NewClient(driver, &river.Config{
		Workers:              workers,
		Queues:               map[string]river.QueueConfig{river.QueueDefault: {MaxWorkers: 600}},
		MaxAttempts:          attempts,
		JobTimeout:           30 * time.Second,
		RescueStuckJobsAfter: time.Minute, // the default is an hour
		FetchCooldown:        10 * time.Millisecond,
		FetchPollInterval:    100 * time.Millisecond,
		Logger:               slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelError})),
	})
}

// serve accepts and sends pushes until SIGTERM. It then finishes the requests and jobs that have started.
func serve(ctx context.Context, address string, queue *river.Client[pgx.Tx]) error {
	terminated, stop := signal.NotifyContext(ctx, syscall.SIGTERM)
	defer stop()
	if err := queue.Start(ctx); err != nil {
		return err
	}
	server := &http.Server{Addr: address, Handler: enqueueHandler(queue)}
	failed := make(chan error, 1)
	go func() { failed <- server.ListenAndServe() }()
	select {
	case err := <-failed:
		return err
	case <-terminated.Done():
		return errors.Join(server.Shutdown(ctx), queue.Stop(ctx))
	}
}

// enqueueHandler accepts the same request as notifier's POST /v1/notifications.
func enqueueHandler(queue *river.Client[pgx.Tx]) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var request struct{ To struct{ APNs string } }
		if err := json.NewDecoder(r.Body).Decode(&request); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		job := pushArgs{Key: r.Header.Get("Idempotency-Key"), Token: request.To.APNs}
		if _, err := queue.Insert(r.Context(), job, &river.InsertOpts{UniqueOpts: river.UniqueOpts{ByArgs: true}}); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		w.WriteHeader(http.StatusAccepted)
	}
}
