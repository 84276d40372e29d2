package e2e

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
)

// PauseType pauses a type through the first node, and returns the pause's ID.
func (c *Cluster) PauseType(t *testing.T, typ string) string {
	t.Helper()
	body, err := json.Marshal(map[string]string{"type": typ, "why": "a test"})
	if err != nil {
		t.Fatal(err)
	}
	res, err := testkit.Client.Post(c.Nodes[0].URL()+"/v1/pauses", "application/json", bytes.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	var p notifier.Pause
	if err := json.NewDecoder(res.Body).Decode(&p); err != nil || p.ID == "" {
		t.Fatalf("pause: %s, %v", res.Status, err)
	}
	return p.ID
}

// ResumePause ends a pause through the last node.
func (c *Cluster) ResumePause(t *testing.T, id string) {
	t.Helper()
	req, err := http.NewRequest(http.MethodDelete, c.Nodes[len(c.Nodes)-1].URL()+"/v1/pauses/"+id, nil)
	if err != nil {
		t.Fatal(err)
	}
	res, err := testkit.Client.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	if res.StatusCode/100 != 2 {
		t.Fatalf("resume: %s", res.Status)
	}
}

func (c *Cluster) ListPauses(t *testing.T) []notifier.Pause {
	t.Helper()
	res, err := testkit.Client.Get(c.Nodes[0].URL() + "/v1/pauses")
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	var body struct {
		Pauses []notifier.Pause `json:"pauses"`
	}
	if err := json.NewDecoder(res.Body).Decode(&body); err != nil {
		t.Fatalf("pauses: %s, %v", res.Status, err)
	}
	return body.Pauses
}

// AwaitPauses waits until every node has loaded exactly n pauses.
func (c *Cluster) AwaitPauses(t *testing.T, n int) {
	t.Helper()
	for _, s := range c.Nodes {
		testkit.Eventually(t, fmt.Sprintf("a node knows of %d pauses", n), func() bool { return int(s.Metric("notifier_pauses")) == n })
	}
}
