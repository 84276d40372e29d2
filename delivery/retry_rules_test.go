package delivery

import (
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

func TestStretchBackoff(t *testing.T) {
	t.Parallel()
	const m = time.Minute
	for _, tc := range []struct {
		attempt, maxAttempts int
		want                 time.Duration
	}{
		{7, 0, m},
		{8, 0, 2 * m},
		{10, 0, 8 * m},
		{10_000, 0, 24 * time.Hour},
		{10, 20, m},
	} {
		l := &ledger.Leased{Tries: tc.attempt - 1}
		l.ExpiresAt = l.LeasedAt.Add(24 * time.Hour)
		l.Terms.Retry = notifier.Retry{Max: m, MaxAttempts: tc.maxAttempts}
		if got := stretchBackoff(l, m); got != tc.want {
			t.Errorf("%+v: got %s", tc, got)
		}
	}
}

func TestBeforeLastTenth(t *testing.T) {
	t.Parallel()
	const m = time.Minute
	for name, tc := range map[string]struct{ delay, retryAfter, timeLeft, want time.Duration }{
		"short delay":                   {5 * m, 0, 50 * m, 5 * m},
		"long delay":                    {60 * m, 0, 50 * m, 40 * m},
		"already in the last tenth":     {60 * m, 0, 9 * m, 60 * m},
		"short Retry-After":             {60 * m, m, 50 * m, 40 * m},
		"Retry-After in the last tenth": {60 * m, 45 * m, 50 * m, 45 * m},
		"Retry-After beyond the expiry": {60 * m, 60 * m, 50 * m, 60 * m},
	} {
		if got := beforeLastTenth(tc.delay, tc.retryAfter, tc.timeLeft, 100*m); got != tc.want {
			t.Errorf("%s: got %s, want %s", name, got, tc.want)
		}
	}
}

func TestWaitsForCounter(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		after, giveUpAfter time.Duration
		want               bool
	}{
		"room before the expiry": {time.Minute, 0, true},
		"room at the expiry":     {time.Hour, 0, false},
		"next hop":               {time.Minute, time.Hour, false},
	} {
		if got := waitsForCounter(&notifier.Terms{GiveUpAfter: tc.giveUpAfter}, tc.after, time.Hour); got != tc.want {
			t.Errorf("%s: got %t, want %t", name, got, tc.want)
		}
	}
}

func TestWaitsForRoom(t *testing.T) {
	t.Parallel()
	const h = time.Hour
	daily := &notifier.Cap{Then: notifier.CapSuppress, Window: 24 * h}
	for name, tc := range map[string]struct {
		fence             int64
		late, giveUpAfter time.Duration
		want              bool
	}{
		"first lease":                {1, 0, 0, true},
		"end of a long mailing":      {1, 5 * h, 0, true},
		"second wait within a tenth": {2, h, 0, true},
		"second wait beyond a tenth": {2, 2 * h, 0, false},
		"hop with a fallback":        {1, 0, time.Minute, false},
	} {
		l := &ledger.Leased{Fence: tc.fence}
		l.LeasedAt = l.SendAt.Add(tc.late)
		l.Terms.GiveUpAfter = tc.giveUpAfter
		if got := waitsForRoom(l, daily, h, 10*h); got != tc.want {
			t.Errorf("%s: got %t, want %t", name, got, tc.want)
		}
	}
}

func TestFollowsOnlyCrashes(t *testing.T) {
	t.Parallel()
	type attempts = []notifier.AttemptView
	var (
		crash     = notifier.AttemptView{Outcome: "unknown", Reason: notifier.ReasonLeaseLapsed}
		timeout   = notifier.AttemptView{Outcome: "unknown", Reason: notifier.ReasonTimeOut}
		throttled = notifier.AttemptView{Outcome: "not_sent", Reason: notifier.ReasonThrottled}
	)
	for name, tc := range map[string]struct {
		earlier attempts
		want    bool
	}{
		"first attempt":        {nil, false},
		"throttled":            {attempts{throttled}, false},
		"timeout":              {attempts{timeout}, false},
		"two crashes":          {attempts{crash, crash}, true},
		"throttled, and crash": {attempts{throttled, crash}, true},
		"crash, and throttled": {attempts{crash, throttled}, false},
		"timeout, and crash":   {attempts{timeout, crash}, false},
	} {
		l := &ledger.Leased{Fence: int64(len(tc.earlier)) + 1}
		for _, a := range tc.earlier {
			if a.Outcome == "unknown" {
				l.Maybe++
			}
			if a.Reason != notifier.ReasonLeaseLapsed {
				l.Fails++
			}
		}
		if got := followsOnlyCrashes(l, func() attempts { return tc.earlier }); got != tc.want {
			t.Errorf("%s: got %t, want %t", name, got, tc.want)
		}
	}
}

func TestOutageBackoffLimit(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		initial, age time.Duration
		fails        int
		want         time.Duration
		wantReached  bool
	}{
		"first failure":                   {initial: time.Minute, want: time.Minute},
		"first failure with a long delay": {initial: 5 * time.Minute, want: 5 * time.Minute},
		"backoff below the limit":         {initial: 10 * time.Second, fails: 2, want: time.Minute},
		"backoff that jitter could lower": {initial: 10 * time.Second, fails: 3, want: time.Minute, wantReached: true},
		"old delivery":                    {initial: 10 * time.Second, age: 80 * time.Minute, fails: 7, want: 10 * time.Minute, wantReached: true},
	} {
		l := &ledger.Leased{LeasedAt: time.Now(), Fails: tc.fails}
		l.SendAt = l.LeasedAt.Add(-tc.age)
		l.Terms.Retry = notifier.Retry{Initial: tc.initial, Factor: 2, Max: time.Hour}
		if got, reached := outageBackoffLimit(l); got != tc.want || reached != tc.wantReached {
			t.Errorf("%s: got %s, %t; want %s, %t", name, got, reached, tc.want, tc.wantReached)
		}
	}
}
