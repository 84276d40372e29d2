package stage

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/client"
)

// newHTTPClient returns a client that does not reuse connections, which break when the server is killed.
func newHTTPClient() *http.Client {
	return &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: waitTimeout}
}

// NewClient returns an API client that never retries, so a scenario controls every request.
func NewClient(url string) (*client.Client, error) {
	return client.New(client.Config{URL: url, HTTPClient: newHTTPClient(), Retry: func(error, time.Duration) bool { return false }})
}

// Metrics returns the server's metrics in the Prometheus text format.
func (s *Stage) Metrics(ctx context.Context) ([]byte, error) {
	return fetch(ctx, http.MethodGet, s.Server.URL+"/metrics", nil)
}

// SetFaults replaces the simulator's faults.
func (s *Stage) SetFaults(ctx context.Context, faults ...simulate.Fault) error {
	body, err := json.Marshal(append([]simulate.Fault{}, faults...))
	if err == nil {
		_, err = fetch(ctx, http.MethodPut, s.Simulator.URL+"/_simulate/faults", body)
	}
	if err != nil {
		return fmt.Errorf("set simulator faults: %w", err)
	}
	return nil
}

// SubscribeBrowser creates a Web Push subscription at the simulator.
func (s *Stage) SubscribeBrowser(ctx context.Context, name string) (sub client.Subscription, err error) {
	body, err := fetch(ctx, http.MethodPost, s.Simulator.URL+"/_simulate/webpush/subscribe", fmt.Appendf(nil, `{"name": %q}`, name))
	if err == nil {
		err = json.Unmarshal(body, &sub)
	}
	if err != nil {
		return sub, fmt.Errorf("subscribe a browser: %w", err)
	}
	return sub, nil
}

// fetch calls an endpoint outside the JSON API and returns the body of a 2xx response.
func fetch(ctx context.Context, method, url string, body []byte) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := newHTTPClient().Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	content, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode/100 != 2 {
		err = fmt.Errorf("unexpected response %s: %s", resp.Status, bytes.TrimSpace(content))
	}
	return content, err
}
