package cli

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	sdk "github.com/notifier/notifier/client"
)

func TestRelay_UsageErrors(t *testing.T) {
	t.Parallel()
	for args, want := range map[string]string{
		"":                       "-source is missing",
		"-source x":              "invalid source URL",
		"-source x -max-age 0":   "-max-age must be positive",
		"-source x -region eu":   "-region must be name=URL",
		"-source x -region eu=x": "region eu: invalid server URL",
	} {
		if _, stderr, code := newCLI(t, nil).run(strings.Fields("relay " + args)...); code != 2 || !strings.Contains(stderr, want) {
			t.Errorf("relay %s: got %d, %q; want 2 and %q", args, code, stderr, want)
		}
	}
}

func TestRelay_UsesRegionAPIKey(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, _ = w.Write([]byte(r.Header.Get("Authorization")))
	}))
	defer server.Close()
	c, names, err := newRelayClient(sdk.Config{URL: server.URL}, []string{"eu-west=" + server.URL}, func(name string) string { return name })
	if err != nil || len(names) != 1 || names[0] != "eu-west" {
		t.Fatalf("got the regions %q, %v; want eu-west", names, err)
	}
	if resp, err := c.In("eu-west").Do(t.Context(), sdk.Request{Path: "/"}); err != nil || string(resp.Body) != "Bearer NOTIFIER_API_KEY_EU_WEST" {
		t.Errorf("got %+v, %v; want the region's API key", resp, err)
	}
}
