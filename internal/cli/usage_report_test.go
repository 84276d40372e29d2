package cli

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestUsage_AddsAllPartsOfACalendarMonth(t *testing.T) {
	t.Parallel()
	for month, next := range map[string]string{"2026-02": "2026-03", "2028-02": "2028-03", "2026-11": "2026-12", "2026-12": "2027-01"} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			q := r.URL.Query()
			if q.Get("since") != month+"-01T00:00:00Z" || q.Get("until") != next+"-01T00:00:00Z" {
				t.Errorf("%s: got the query %v", month, q)
			}
			cursors := map[string]string{"": "second", "second": "third"}
			w.Header().Set("Content-Type", "application/json")
			fmt.Fprintf(w, `{"usage": [{"tenant": "acme", "accepted": 2}], "next_cursor": %q}`, cursors[q.Get("cursor")])
		}))
		t.Cleanup(server.Close)
		if got := newCLI(t, nil).mustRun("usage", "-server", server.URL, "-month", month, "-csv"); !strings.HasSuffix(got, "\nacme,,,,,6,0,0,0,0\n") {
			t.Errorf("%s: got %q, want the sum of three parts", month, got)
		}
	}
}
