package service

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier/policy"
)

// agedHistory has a last email with a link for each type in ages. The method named by hangs does not respond.
type agedHistory struct {
	ages  map[string]time.Duration
	hangs string
}

func (h agedHistory) wait(ctx context.Context, method string) error {
	if h.hangs == method {
		<-ctx.Done()
	}
	return ctx.Err()
}

func (h agedHistory) UsedTypes(ctx context.Context, since time.Time) (map[string]time.Time, error) {
	used := map[string]time.Time{}
	for typ, age := range h.ages {
		used[typ] = time.Now().Add(-age)
	}
	maps.DeleteFunc(used, func(_ string, at time.Time) bool { return at.Before(since) })
	return used, h.wait(ctx, "UsedTypes")
}

func (h agedHistory) LastEmailHasLink(ctx context.Context, _ string, _, _ time.Time) (bool, error) {
	err := h.wait(ctx, "LastEmailHasLink")
	return err == nil, err
}

func (h agedHistory) SuppressedTypes(ctx context.Context) ([]string, error) {
	return nil, h.wait(ctx, "SuppressedTypes")
}

func TestSuccessorSearch(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	const links = "unsubscribe: true\n"
	type ages = map[string]time.Duration
	for name, c := range map[string]struct {
		// fields belong to the policy of weekly, the only type.
		fields              string
		history             agedHistory
		wantPause, wantFail bool
	}{
		"removed after 99 days":       {fields: links, history: agedHistory{ages: ages{"digest": 99 * day}}, wantPause: true},
		"removed after 101 days":      {fields: links, history: agedHistory{ages: ages{"digest": 101 * day}}},
		"used a year ago":             {fields: links, history: agedHistory{ages: ages{"digest": day, "weekly": 365 * day}}},
		"misspelled former name":      {fields: links + "renamed_from: [digset]", history: agedHistory{ages: ages{"digest": day}}, wantPause: true},
		"slow statistics":             {fields: links, history: agedHistory{ages: ages{"digest": day}, hangs: "UsedTypes"}, wantFail: true},
		"slow statistics, no links":   {history: agedHistory{ages: ages{"digest": day}, hangs: "UsedTypes"}},
		"slow notifications":          {fields: links, history: agedHistory{ages: ages{"digest": day}, hangs: "LastEmailHasLink"}, wantPause: true},
		"slow notifications, in use":  {fields: links, history: agedHistory{ages: ages{"digest": day, "weekly": day}, hangs: "LastEmailHasLink"}},
		"slow search of suppressions": {fields: links, history: agedHistory{ages: ages{"digest": day}, hangs: "SuppressedTypes"}, wantPause: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			next, _ := policy.Load(fstest.MapFS{"p/weekly.yaml": {Data: []byte("order: claim_first\nchannels: [email]\n" + c.fields)}}, "p")
			got, _, err := successorSearch{history: c.history, next: next, log: slog.New(slog.DiscardHandler)}.run(t.Context())
			if slices.Contains(got, "weekly") != c.wantPause || (err != nil) != c.wantFail {
				t.Errorf("%s: got %q, %v; want a pause: %t, an error: %t", name, got, err, c.wantPause, c.wantFail)
			}
		})
	}
}
