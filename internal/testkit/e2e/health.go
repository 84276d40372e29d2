package e2e

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier/internal/testkit"
)

// AwaitReady waits until /readyz and the notifier_ready metric report the given status. It returns how long
// /readyz took.
func (s *Server) AwaitReady(t *testing.T, status int) time.Duration {
	t.Helper()
	began := time.Now()
	if !testkit.Within(testkit.Timeout, func() bool { return StatusOf(s.URL()[len("http://"):]+"/readyz") == status }) {
		t.Fatalf("/readyz did not answer %d within %s\n%s", status, testkit.Timeout, s.LogTail())
	}
	took := time.Since(began)
	says := 0.0
	if status == http.StatusOK {
		says = 1
	}
	testkit.Eventually(t, "notifier_ready says the same", func() bool { return s.Metric("notifier_ready") == says })
	return took
}

// ReadDegradedComponents returns the degraded components in /readyz, and whether the node is ready.
func (s *Server) ReadDegradedComponents() (parts []string, ready bool) {
	res, err := testkit.Client.Get(s.URL() + "/readyz")
	if err != nil {
		return nil, false
	}
	defer res.Body.Close()
	var body struct {
		Degraded []string `json:"degraded"`
	}
	err = json.NewDecoder(res.Body).Decode(&body)
	return body.Degraded, err == nil && res.StatusCode == http.StatusOK
}

// AwaitDegraded waits until every node is ready and reports the component as degraded.
func (c *Cluster) AwaitDegraded(t *testing.T, part string) {
	t.Helper()
	for _, s := range c.Nodes {
		testkit.Eventually(t, "a node is ready and its "+part+" is degraded", func() bool {
			parts, ready := s.ReadDegradedComponents()
			return ready && strings.Contains(strings.Join(parts, " "), part)
		})
	}
}

func (c *Cluster) AwaitHealthy(t *testing.T) {
	t.Helper()
	for _, s := range c.Nodes {
		testkit.Eventually(t, "a node is whole", func() bool {
			parts, ready := s.ReadDegradedComponents()
			return ready && len(parts) == 0
		})
	}
}

// ReadStatus requests /statusz, with an API key unless that is empty. The code is 0 if the server does not respond.
func (s *Server) ReadStatus(apiKey string) (code int, body string) {
	req, err := http.NewRequest(http.MethodGet, s.URL()+"/statusz", nil)
	if err != nil {
		return 0, err.Error()
	}
	if apiKey != "" {
		req.Header.Set("Authorization", fmt.Sprint("Bearer ", apiKey))
	}
	res, err := testkit.Client.Do(req)
	if err != nil {
		return 0, err.Error()
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	if err != nil {
		return 0, err.Error()
	}
	return res.StatusCode, string(text)
}
