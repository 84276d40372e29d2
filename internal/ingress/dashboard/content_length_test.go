package dashboard_test

import (
	"net/http"
	"strconv"
	"testing"
)

// The API's handler discards an unread request body only after a response of known length.
func TestEarlyResponses_HaveContentLength(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		method, path string
		status       int
	}{
		{http.MethodPost, "/pauses", http.StatusForbidden},
		{http.MethodPut, "/", http.StatusBadRequest},
		{http.MethodPost, "/assets/typo", http.StatusNotFound},
		{http.MethodGet, "/sign-in", http.StatusSeeOther},
	} {
		res := newSite(newFake(t).config()).do(t, c.method, c.path, nil)
		length := res.Header().Get("Content-Length")
		if res.Code != c.status || length != strconv.Itoa(res.Body.Len()) {
			t.Errorf("%s %s: got %d with Content-Length %q, want %d with %d", c.method, c.path, res.Code, length, c.status, res.Body.Len())
		}
	}
}
