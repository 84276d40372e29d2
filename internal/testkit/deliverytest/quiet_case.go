package deliverytest

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// QuietCase is an outage of an account with little traffic, and the limits of its losses and delays.
type QuietCase struct {
	Name string
	QuietOutage
	// Want has the limits of each stream that is judged.
	Want map[string]ArrivalLimits
}

// ArrivalLimits is how many messages of a stream may be lost, and how late the others may arrive.
type ArrivalLimits struct {
	Lost  int
	Delay time.Duration
}

// AllowedRequests returns how many requests that may arrive a message's policy allows. A type without limits gets three,
// because its third is held until the provider works. Only random failures, and a provider that always fails for the
// message, can defeat that hold. It lasts for retry.max at most, so an outage of that length costs a fourth request.
func (o QuietOutage) AllowedRequests(stream string) int {
	const withoutLimit = 12
	isRandom := slices.ContainsFunc(o.Phases, func(f FaultPhase) bool { return f.Percent > 0 })
	switch typ, _, _ := strings.Cut(stream, "/"); {
	case slices.Contains([]string{"reminder", "short_reminder", "day_reminder", "urgent", "no_retry", "single_try"}, typ):
		return 1
	case typ == "two_attempts", typ == "cooldown_code":
		return 2
	case typ == "capped_briefly", typ == "broken_push", typ == "capped" && isRandom:
		return 5
	case typ == "broken_for_an_hour", isRandom:
		return withoutLimit
	case o.OutlastsHold:
		return 4
	}
	return 3
}

// Run plays the outage, and checks the limits and the number of requests for each message.
func (tc QuietCase) Run(t *testing.T) {
	r := StartQuietRun(t, tc.QuietOutage)
	r.Play()
	all := r.CountArrivals()
	for name, got := range all {
		t.Logf("%s: %s: %d of %d lost, the rest within %s", t.Name(), name, got.Lost, got.Accepted, got.Delay)
		if limit := tc.AllowedRequests(name); got.MostRequests > limit {
			t.Errorf("%s: a message had %d requests, want at most %d", name, got.MostRequests, limit)
		}
	}
	for name, want := range tc.Want {
		if got := all[name]; got.Accepted == 0 || got.Lost > want.Lost || got.Delay > want.Delay {
			t.Errorf("%s: %d of %d lost and the rest within %s, want at most %d lost and %s", name, got.Lost, got.Accepted, got.Delay, want.Lost, want.Delay)
		}
	}
}
