package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"os"

	"github.com/riverqueue/river"
	"github.com/sideshow/apns2"
	"github.com/sideshow/apns2/payload"
	"github.com/sideshow/apns2/token"
)

// pushArgs is a job. River inserts only one for each idempotency key.
type pushArgs struct {
	Key   string `json:"key" river:"unique"`
	Token string `json:"token"`
}

func (pushArgs) Kind() string { return "push" }

type pushWorker struct {
	river.WorkerDefaults[pushArgs]
	client *apns2.Client
}

func newPushWorker(endpoint, keyFile, caFile string) (*pushWorker, error) {
	key, err := token.AuthKeyFromFile(keyFile)
	if err != nil {
		return nil, fmt.Errorf("read the signing key: %w", err)
	}
	certificate, err := os.ReadFile(caFile)
	if err != nil {
		return nil, err
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(certificate) {
		return nil, fmt.Errorf("%s contains no PEM certificate", caFile)
	}
	client := apns2.NewTokenClient(&token.Token{AuthKey: key, KeyID: "ABC123DEFG", TeamID: "DEF123GHIJ"})
	client.Host = endpoint
	client.HTTPClient.Transport = &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, ForceAttemptHTTP2: true}
	return &pushWorker{client: client}, nil
}

// Work sends a push. Like most workers, it treats all errors alike, so a refused connection uses up an attempt.
func (w *pushWorker) Work(ctx context.Context, job *river.Job[pushArgs]) error {
	response, err := w.client.PushWithContext(ctx, &apns2.Notification{
		DeviceToken: job.Args.Token,
		Topic:       "com.example",
		Payload:     payload.NewPayload().AlertTitle("Order shipped").AlertBody("Your order is on its way."),
	})
	if err != nil {
		return err
	}
	if !response.Sent() {
		return fmt.Errorf("APNs responded with %d %s", response.StatusCode, response.Reason)
	}
	return nil
}
