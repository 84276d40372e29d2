package service_test

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
)

func TestStatusz_ReportsTheDiskUntilSpaceIsFreed(t *testing.T) {
	t.Parallel()
	s := openService(t, newProject(t, "127.0.0.1:0"))
	t.Cleanup(func() { _ = s.Close() })
	var free atomic.Uint64
	s.SetDisk(100, free.Load)
	defer runService(t, s)()

	const want = "The ledger's disk is nearly full"
	if code, body := callAPI(t, http.MethodGet, s.URL()+"/statusz", "", ""); code != http.StatusFailedDependency || !strings.HasPrefix(body, want) {
		t.Errorf("got %d %q, want 424 %q", code, body, want)
	}
	if code, body := callAPI(t, http.MethodGet, s.URL()+"/readyz", "", ""); code != http.StatusOK {
		t.Errorf("/readyz: got %d %q, want the node to stay ready", code, body)
	}
	free.Store(5)
	if code, body := callAPI(t, http.MethodGet, s.URL()+"/statusz", "", ""); code != http.StatusOK {
		t.Errorf("with free space: got %d %q, want 200", code, body)
	}
}
