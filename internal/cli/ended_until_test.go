package cli

import (
	"testing"
	"time"
)

func TestBoundFilter(t *testing.T) {
	t.Parallel()
	const given = "2026-12-01T09:00:00Z"
	for _, tc := range []struct {
		name, command string
		args          []string
		want          string
	}{
		{"prompt", "redrive", []string{"-state", "dead"}, "now"},
		{"prompt with a time", "resolve", []string{"-ended-until", given}, given},
		{"no prompt", "redrive", []string{"-state", "dead", "-yes"}, ""},
		{"dry run", "resolve", []string{"-state", "dead", "-dry-run"}, ""},
		{"pending webhooks", "redrive", []string{"-state", "pending"}, ""},
		{"cancellation", "cancel", []string{"-type", "news"}, ""},
	} {
		a := command{name: tc.command}.newAction(&process{})
		a.defineEndedUntil()
		if err := a.flags.Parse(tc.args); err != nil {
			t.Fatal(err)
		}
		before := time.Now()
		got := a.boundFilter()["ended_until"]
		if at, err := time.Parse(time.RFC3339Nano, got); got != given && err == nil && !at.Before(before) {
			got = "now"
		}
		if got != tc.want {
			t.Errorf("%s: got %q, want %q", tc.name, got, tc.want)
		}
	}
}
