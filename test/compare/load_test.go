//go:build measure

package compare

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"time"
)

const (
	// rate is the approximate number of messages per second for each sender. Twice as many saturate two cores.
	rate = 50
	// clients is the number of clients of each sender. Each has one request at a time, so an outage leaves no burst.
	clients = 20
	// A client retries a request at retryInterval, for up to submitTimeout.
	retryInterval = 300 * time.Millisecond
	submitTimeout = 2 * time.Minute
)

var httpClient = &http.Client{Timeout: 20 * time.Second, Transport: &http.Transport{MaxIdleConnsPerHost: clients}}

// startLoad submits messages to every sender at random moments. stop returns when all of them have been accepted.
func (r *run) startLoad(fault string) (stop func()) {
	const meanPause = clients * time.Second / rate
	done := make(chan struct{})
	var running sync.WaitGroup
	for _, s := range r.senders {
		for range clients {
			running.Go(func() {
				for {
					select {
					case <-done:
						return
					case <-time.After(rand.N(2 * meanPause)):
					}
					token := r.provider.expect(fault, s)
					body := fmt.Sprintf(`{"type": "push", "recipient": %q, "to": {"apns": %[1]q}}`, token)
					if err := s.submit(token, body); err != nil {
						r.t.Errorf("%s did not accept a message: %v", s.name, err)
						return
					}
				}
			})
		}
	}
	return sync.OnceFunc(func() {
		close(done)
		running.Wait()
	})
}

// submit retries a request with the same idempotency key until it is accepted.
func (s *sender) submit(key, body string) error {
	for deadline := time.Now().Add(submitTimeout); ; time.Sleep(retryInterval) {
		if err := s.post(key, body); err == nil || time.Now().After(deadline) {
			return err
		}
	}
}

func (s *sender) post(key, body string) error {
	req, err := http.NewRequest(http.MethodPost, "http://"+s.address+"/v1/notifications", strings.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Idempotency-Key", key)
	_, err = fetch(req)
	return err
}

// fetch returns the body of a successful response.
func fetch(req *http.Request) ([]byte, error) {
	resp, err := httpClient.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if resp.StatusCode/100 != 2 {
		return nil, fmt.Errorf("%s: %s", resp.Status, body)
	}
	return body, err
}
