package cli

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
)

// The server behaves like 0.21.0, which rejects the field everyone.
func TestBulkActions_OnANodeWithoutEveryone(t *testing.T) {
	t.Parallel()
	var accepted atomic.Int64
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var body struct{ Everyone *bool }
		if err := json.NewDecoder(r.Body).Decode(&body); err != nil || body.Everyone != nil {
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(http.StatusBadRequest)
			fmt.Fprint(w, `{"status": 400, "code": "unknown_field", "field": "everyone", "detail": "unknown field"}`)
			return
		}
		accepted.Add(1)
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, "{}")
	}))
	defer node.Close()
	c := newCLI(t, map[string]string{"NOTIFIER_SERVER": node.URL})
	for _, args := range []string{"cancel -type a", "resolve -sent -state unknown", "redrive -state dead"} {
		_, stderr, code := c.run(strings.Fields(args + " -yes")...)
		if code != 1 || !strings.Contains(stderr, `earlier release`) || accepted.Load() != 0 {
			t.Errorf("%s: got %d and %q after %d accepted requests; want 1, advice and none", args, code, stderr, accepted.Load())
		}
	}
	for _, filter := range []string{"-recipient u_1", "-address ann@example.com", "-fanout fan_1"} {
		c.mustRun(strings.Fields("cancel -type a -yes " + filter)...)
	}
}
