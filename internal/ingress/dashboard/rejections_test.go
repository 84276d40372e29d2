package dashboard_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/tally"
)

func TestOverview_RejectedRequests(t *testing.T) {
	t.Parallel()
	const healthy = "No problems detected"
	type minute struct{ ago, accepted, rejected int64 }
	for _, c := range []struct {
		name, typ string
		code      notifier.Reason
		minutes   []minute
		want      string
	}{
		{"after a deployment", "login_code", "data_missing", []minute{{3, 5000, 0}, {1, 0, 40}},
			"40 of the last 40 requests for login_code were rejected, most often with data_missing, and will not be sent unless they are retried. Make the application"},
		{"a quiet type", "login_code", "invalid", []minute{{50, 0, 5}, {5, 0, 5}}, "10 of the last 10 requests"},
		{"a renamed type", "unknown", "unknown_type", []minute{{1, 0, 40}}, "40 recent requests without a known type"},
		{"a few bad requests", "login_code", "invalid", []minute{{1, 0, 9}}, healthy},
		{"a minority", "login_code", "invalid", []minute{{1, 101, 100}}, healthy},
		{"rate limited", "login_code", "rate_limited", []minute{{1, 0, 40}}, healthy},
		{"another region", "login_code", "wrong_region", []minute{{1, 0, 40}}, healthy},
		{"a cancelled fan-out", "login_code", "state_conflict", []minute{{1, 0, 40}}, healthy},
		{"held by the relay", "login_code", notifier.Reason(tally.TooEarly), []minute{{1, 0, 40}}, healthy},
		{"a fan-out rerun with changed data", "login_code", notifier.Reason(tally.MemberConflict), []minute{{3, 40, 0}, {1, 0, 40}}, healthy},
		{"a constant idempotency key", "login_code", "key_reused", []minute{{1, 1, 29}},
			"29 of the last 30 requests for login_code were rejected, most often with key_reused. If a job was rerun with changed data, nothing is lost. If different"},
		{"a few retries with changed data", "login_code", "key_reused", []minute{{1, 9, 9}}, healthy},
		{"corrected idempotency keys", "login_code", "key_reused", []minute{{2, 1, 29}, {1, 20, 0}}, healthy},
		{"corrected within the minute", "login_code", "data_missing", []minute{{1, 100, 100}}, healthy},
		{"fixed", "login_code", "data_missing", []minute{{2, 0, 5000}, {1, 20, 0}}, healthy},
		{"no longer sent", "login_code", "data_missing", []minute{{16, 0, 40}}, healthy},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := newFake(t)
			for _, m := range c.minutes {
				from := time.Now().Add(-time.Duration(m.ago) * time.Minute)
				f.tallies = append(f.tallies,
					ledger.Tally{From: from, Type: c.typ, Metric: tally.RejectedRequests, Reason: c.code, Count: m.rejected},
					ledger.Tally{From: from, Type: c.typ, Metric: tally.Notifications, Count: m.accepted})
			}
			newSite(f.config()).get(t, "/?range=7d").wantText(t, http.StatusOK, c.want)
		})
	}
}

// A rerun stores nothing new, and its invalid rows are rejected again.
func TestOverview_FanoutRerun(t *testing.T) {
	t.Parallel()
	for name, valid := range map[string]ledger.Tally{
		"same data":    {Metric: tally.Replays},
		"changed data": {Metric: tally.RejectedRequests, Reason: notifier.Reason(tally.MemberConflict)},
	} {
		t.Run(name, func(t *testing.T) {
			for count, want := range map[int64]string{80: "No problems detected", 5: "20 of the last 25 requests"} {
				f := newFake(t)
				valid.From = time.Now()
				valid.Type = "weekly_digest"
				valid.Count = count
				f.tallies = []ledger.Tally{valid, {From: valid.From, Type: valid.Type, Metric: tally.RejectedRequests, Reason: "no_address", Count: 20}}
				newSite(f.config()).get(t, "/").wantText(t, http.StatusOK, want)
			}
		})
	}
}
