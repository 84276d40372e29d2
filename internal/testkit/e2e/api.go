package e2e

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
)

// RequestJSON sends an HTTP request and decodes the JSON response.
func (s *Server) RequestJSON(method, path, body string, into any) (*http.Response, error) {
	req, err := http.NewRequest(method, s.URL()+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", "application/json")
	res, err := testkit.Client.Do(req)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	if err != nil {
		return nil, err
	}
	return res, json.Unmarshal(text, into)
}

// MustPostJSON posts body, and decodes the successful response into a T.
func MustPostJSON[T any](t *testing.T, url, body string) (response T) {
	t.Helper()
	res, err := testkit.Client.Post(url, "application/json", strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	text, _ := io.ReadAll(res.Body)
	if res.StatusCode/100 != 2 || json.Unmarshal(text, &response) != nil {
		t.Fatalf("%s: %s: %s", url, res.Status, text)
	}
	return response
}

// ReadPage returns the body of a path that must respond with status 200.
func (s *Server) ReadPage(path string) string {
	s.T.Helper()
	res, err := testkit.Client.Get(s.URL() + path)
	if err != nil {
		s.T.Fatal(err)
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if err != nil || res.StatusCode != http.StatusOK {
		s.T.Fatalf("GET %s: status %d, %v", path, res.StatusCode, err)
	}
	return string(body)
}

// BatchResult is the response to one message of a batch.
type BatchResult struct {
	Status int
	ID     string
	Error  struct{ URL string }
}

// PostBatch sends messages in one batch. It returns nil if there is no complete response.
func (s *Server) PostBatch(messages []Message) []BatchResult {
	type item struct {
		Message
		Key string `json:"key"`
	}
	var items []item
	for _, m := range messages {
		items = append(items, item{m, m.Key})
	}
	body, _ := json.Marshal(map[string][]item{"notifications": items})
	res, err := testkit.Client.Post(s.URL()+"/v1/batches", "application/json", bytes.NewReader(body))
	if err != nil {
		return nil
	}
	defer res.Body.Close()
	var response struct{ Results []BatchResult }
	if json.NewDecoder(res.Body).Decode(&response) != nil {
		return nil
	}
	return response.Results
}

// MustSendBatch sends messages in one batch, and returns their IDs.
func (s *Server) MustSendBatch(messages []Message) (ids []string) {
	s.T.Helper()
	for _, result := range s.PostBatch(messages) {
		if result.Status == http.StatusAccepted {
			ids = append(ids, result.ID)
		}
	}
	if len(ids) != len(messages) {
		s.T.Fatalf("%d of %d messages were accepted", len(ids), len(messages))
	}
	return ids
}

func PushMessages(sim *simulate.Server, first, n int) (messages []Message) {
	for i := range n {
		messages = append(messages, MessageTo(sim, "note", "apns", first+i))
	}
	return messages
}

func (s *Server) AwaitDeliveryState(id string, state notifier.State) {
	s.T.Helper()
	var n notifier.Notification
	if !testkit.Within(testkit.Timeout, func() (ok bool) {
		n, ok = s.GetNotification(id)
		return ok && n.Deliveries[0].State == state
	}) {
		s.T.Fatalf("got %+v, want the state %s", n, state)
	}
}
