package dashboard_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/ingress/dashboard"
	"github.com/notifier/notifier/internal/ingress/dashboard/staged"
)

// Only the demo's pages report that their failures are staged, and they link to the lab only if there is one.
func TestDemoNotice(t *testing.T) {
	t.Parallel()
	d := dashboard.New(newFake(t).config())
	for _, tc := range []struct {
		name           string
		demo           *staged.Demo
		notices, links int
	}{
		{"ordinary server", nil, 0, 0},
		{"demo without a lab", &staged.Demo{}, 1, 0},
		{"demo with a lab", &staged.Demo{LabURL: "http://127.0.0.1:4711/"}, 1, 1},
	} {
		ctx := t.Context()
		if tc.demo != nil {
			ctx = staged.NewContext(ctx, tc.demo)
		}
		for _, path := range []string{"/", "/notifications", "/notifications/missing"} {
			w := httptest.NewRecorder()
			d.ServeHTTP(w, httptest.NewRequestWithContext(ctx, http.MethodGet, "http://localhost"+path, nil))
			for text, want := range map[string]int{"are staged": tc.notices, ">lab</a>": tc.links, `href="http://127.0.0.1:4711/"`: tc.links} {
				if got := strings.Count(w.Body.String(), text); got != want {
					t.Errorf("%s, %s: got %q %d times, want %d", tc.name, path, text, got, want)
				}
			}
		}
	}
}
