package api_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/api"
)

// one is a minimal backend that stores a single notification.
type one struct{ n notifier.Notification }

func (o *one) Accept(_ context.Context, req notifier.Request) (notifier.Accepted, error) {
	replayed := o.n.Key == req.Key
	o.n.Key, o.n.Type, o.n.Recipient, o.n.State = req.Key, req.Type, req.Recipient, notifier.StatePending
	return notifier.Accepted{ID: o.n.ID, Replayed: replayed}, nil
}

func (o *one) Notification(context.Context, string, notifier.ID) (*notifier.Notification, error) {
	return &o.n, nil
}

func (o *one) ByKey(context.Context, string, string) (*notifier.Notification, error) {
	return &o.n, nil
}

// The second request with an idempotency key is a replay, and a request without a key is rejected.
func ExampleNewHandler() {
	ledger := &one{}
	server := httptest.NewServer(api.NewHandler(api.Config{Accepter: ledger, Reader: ledger}))
	defer server.Close()

	body := `{"type": "order_shipped", "recipient": "u_42", "to": {"email": [{"address": "ann@example.com"}]}}`
	for _, key := range []string{"order-42/shipped", "order-42/shipped", ""} {
		r, err := http.NewRequest(http.MethodPost, server.URL+"/v1/notifications", strings.NewReader(body))
		if err != nil {
			fmt.Println(err)
			return
		}
		r.Header.Set("Content-Type", "application/json")
		if key != "" {
			r.Header.Set("Idempotency-Key", key)
		}
		response, err := server.Client().Do(r)
		if err != nil {
			fmt.Println(err)
			return
		}
		text, _ := io.ReadAll(response.Body)
		_ = response.Body.Close()
		fmt.Println(response.StatusCode, response.Header.Get("Location"), response.Header.Get("Idempotent-Replayed"), strings.Contains(string(text), "key_required"))
	}
	// Output:
	// 202 /v1/notifications/ntf_00000000000000000000000000  false
	// 200 /v1/notifications/ntf_00000000000000000000000000 true false
	// 400   true
}
