package stats

import (
	"cmp"
	"log/slog"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/engine/enginetest"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/sqlite"
	"github.com/notifier/notifier/internal/storage/tally"
)

func TestRecordAttempt_CountsAFailingWebhook(t *testing.T) {
	t.Parallel()
	const hour = time.Hour
	f := enginetest.New(t, sqlite.Open)
	for name, tc := range map[string]struct {
		attempt, maxUnknown int
		// due, sent and started are how long ago the webhook became due, its type was last sent, and the node started.
		due, sent, started time.Duration
		channel            notifier.Channel
		want               int64
	}{
		"fifth attempt":              {attempt: 5, due: hour, sent: 2 * hour, want: 1},
		"fourth attempt":             {attempt: 4, due: hour, sent: 2 * hour},
		"sixth attempt":              {attempt: 6, due: hour, sent: 2 * hour, want: 1},
		"last attempt":               {attempt: 5, maxUnknown: 5, due: hour, sent: 2 * hour},
		"a success since it was due": {attempt: 5, due: 3 * hour, sent: 2 * hour},
		"a success within the hour":  {attempt: 5, due: hour / 4, sent: hour / 2},
		"a restart":                  {attempt: 5, due: hour, sent: 2 * hour, started: hour / 2},
		"a push":                     {attempt: 5, due: hour, sent: 2 * hour, channel: notifier.ChannelAPNs},
	} {
		now := time.Now()
		r := New(f.Ledger, ledger.Owner(name), true, slog.New(slog.DiscardHandler))
		r.webhookSends.since = now.Add(-cmp.Or(tc.started, 24*hour))
		l := &ledger.Leased{LeasedAt: now.Add(-tc.sent)}
		l.Tenant = name
		l.Type = "event"
		l.Lane.Channel = cmp.Or(tc.channel, notifier.ChannelWebhook)
		l.Terms.Retry.MaxUnknown = cmp.Or(tc.maxUnknown, 8)
		r.RecordAttempt(l, &channels.Result{Outcome: notifier.OutcomeSent}, now, time.Time{})

		l.LeasedAt = now
		l.SendAt = now.Add(-tc.due)
		for earlier := range tc.attempt {
			l.Maybe = earlier
			r.RecordAttempt(l, &channels.Result{Reason: notifier.ReasonProviderError}, now, time.Time{})
		}
		r.Flush(t.Context())

		stored, err := f.Ledger.Tallies(t.Context(), tally.Outcomes(name), now.Add(-hour), time.Minute)
		enginetest.Must(t, err)
		var got int64
		for _, row := range stored {
			if row.Metric == tally.Failed && tally.IsWait(row.Reason) {
				got += row.Count
			}
		}
		if got != tc.want {
			t.Errorf("%s: counted %d waiting deliveries, want %d", name, got, tc.want)
		}
	}
}
