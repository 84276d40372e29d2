package service

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestSendHeartbeat_FailsOnARedirect(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/sign-in" {
			http.Redirect(w, r, "/sign-in", http.StatusFound)
		}
	}))
	defer server.Close()
	if err := sendHeartbeat(t.Context(), server.URL+"/check"); err == nil {
		t.Error("got no error for a redirect to a sign-in page")
	}
}
