package postgres_test

import (
	"context"
	"testing"
	"time"
)

// The server's host loses power without closing its connections, and another host takes its address.
// Queries must not hang.
func TestOpen_HostThatVanishes(t *testing.T) {
	t.Parallel()
	l, _, proxy := openWithProxy(t)
	if err := proxy.Vanish(); err != nil {
		t.Fatal(err)
	}
	// Without TCP timeouts, Linux would wait 15 minutes.
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	if _, err := l.Unknowns(ctx); err != nil {
		t.Logf("the first question: %v", err)
	}
	if _, err := l.Unknowns(ctx); err != nil {
		t.Errorf("asked again: %v", err)
	}
}
