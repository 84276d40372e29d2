package redisscript

import (
	"context"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier/internal/testkit/servertest"
)

func TestTry(t *testing.T) {
	t.Parallel()
	server := servertest.NewRedis(t)
	r, set := NewRunner(server.Client()), Command("set")
	calls := []Call{{[]string{"a"}, []any{1, "nx"}}, {[]string{"a"}, []any{2, "nx"}}, {[]string{"b"}, []any{"too", "many", "arguments"}}, {[]string{"c"}, []any{3}}}
	if diff := cmp.Diff([]any{"OK", nil, nil, "OK"}, r.Try(t.Context(), set, calls)); diff != "" || r.RoundTrips() != 1 {
		t.Errorf("%d round trips, want 1; results (-want +got):\n%s", r.RoundTrips(), diff)
	}
	if err := server.Pause(); err != nil {
		t.Fatal(err)
	}
	defer server.Resume()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	if diff := cmp.Diff(make([]any, len(calls)), r.Try(ctx, set, calls)); diff != "" {
		t.Errorf("without a response (-want +got):\n%s", diff)
	}
}
