package service

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/notifier/notifier"
)

// newsOptOuts holds the tenant shop's suppression of the type news. Queries for the types broken and slow fail.
type newsOptOuts struct{}

func (newsOptOuts) Suppressions(ctx context.Context, f notifier.SuppressionFilter) ([]notifier.Suppression, error) {
	switch {
	case f.Type == "broken":
		return nil, errors.New("ledger unavailable")
	case f.Type == "slow":
		<-ctx.Done()
		return nil, ctx.Err()
	case f.Type == "news" && f.Tenant == "shop":
		return []notifier.Suppression{{Type: f.Type}}, nil
	}
	return nil, nil
}

func TestRenameCheck(t *testing.T) {
	t.Parallel()
	const renamed = `they no longer apply" type=news added=[letter] tenant=shop`
	for _, c := range []struct {
		name, added, removed string
		// want holds a part of each line of the log.
		want []string
	}{
		{"renamed type with an opt-out", "letter", "bill news", []string{renamed}},
		{"renamed type without opt-outs", "invoice", "bill", nil},
		{"retired type", "", "news", nil},
		{"restored name", "news", "letter", nil},
		{"failed query", "letter", "broken news", []string{`type=broken added=[letter] err="ledger unavailable"`, renamed}},
		{"no response", "letter", "slow", []string{"could not check a removed type"}},
	} {
		synctest.Test(t, func(t *testing.T) {
			var log strings.Builder
			check := renameCheck{suppressions: newsOptOuts{}, tenants: []string{"bank", "shop"}, log: slog.New(slog.NewTextHandler(&log, nil))}
			check.run(t.Context(), strings.Fields(c.added), strings.Fields(c.removed))
			if got := strings.Count(log.String(), "level=WARN"); got != len(c.want) {
				t.Errorf("%s: got %d warnings, want %d: %s", c.name, got, len(c.want), &log)
			}
			for _, want := range c.want {
				if !strings.Contains(log.String(), want) {
					t.Errorf("%s: got %s, want %s", c.name, &log, want)
				}
			}
		})
	}
}
