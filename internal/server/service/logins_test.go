package service

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier/internal/server/config"
)

func TestLogins_Reload(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var attempts atomic.Int64
		set := func(ctx context.Context, url string) error {
			attempts.Add(1)
			switch url {
			case "wrong":
				return errors.New("authentication failed")
			case "unresponsive":
				<-ctx.Done()
			}
			return ctx.Err()
		}
		all := logins{{url: func(c *config.Settings) string { return c.Ledger }, set: set, active: "first"}}
		defer all.stop()
		type result struct {
			waited   time.Duration
			pending  bool
			attempts int64 // within 30 seconds
		}
		for i, step := range []struct {
			url  string
			want result
		}{
			{"first", result{}},
			{"wrong", result{pending: true, attempts: 6}},
			{"first", result{}},
			{"unresponsive", result{waited: loginWait, pending: true, attempts: 1}},
			{"second", result{attempts: 1}},
			{"second", result{}},
			{"first", result{attempts: 1}},
		} {
			start := time.Now()
			all.reload(&config.Settings{File: &config.File{Ledger: step.url}}, slog.New(slog.DiscardHandler))
			got := result{waited: time.Since(start), pending: all.pending()}
			time.Sleep(30 * time.Second)
			got.attempts = attempts.Swap(0)
			if got != step.want {
				t.Errorf("step %d, %s: got %+v, want %+v", i, step.url, got, step.want)
			}
		}
	})
}
