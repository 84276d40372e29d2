package cli

import (
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/server/config"
	"github.com/notifier/notifier/strictyaml"
)

// addLintWarnings adds advice and the other warnings of "check -lint" to the project's problems. The
// rules assume valid policies, so they are skipped if the project has errors.
func addLintWarnings(pr *config.Project, advice []strictyaml.Problem) {
	if pr.Errors() > 0 {
		return
	}
	pr.Problems = append(pr.Problems, advice...)
	for _, typ := range pr.Policies.Types() {
		p := pr.Policies.Policy(typ)
		for name, d := range p.Data {
			if d.Code && p.Order == notifier.OrderClaimFirst {
				pr.Problems = append(pr.Problems, p.Warning([]any{"order"},
					"order: claim_first (at-most-once) can lose the one-time code in data.%s; use send_first, because a duplicate code is harmless", name))
			}
		}
		if span, short := retriesEndWithin(p.Retry, p.ExpiresAfter/10); short {
			pr.Problems = append(pr.Problems, p.Warning([]any{"retry"},
				"retry: the retry delays total %s, less than a tenth of expires_after (%s), so a short outage can use up all attempts; increase retry.max_attempts or the delays", span, p.ExpiresAfter))
		}
	}
	pr.Problems = strictyaml.Sort(pr.Problems)
}

// retriesEndWithin reports whether the maximum retry delays total less than limit, and
// if so returns the total.
func retriesEndWithin(r notifier.Retry, limit time.Duration) (total time.Duration, ok bool) {
	for n := range r.MaxAttempts - 1 {
		wait := delivery.Backoff(r, n, false, 1)
		if wait >= limit-total {
			return 0, false
		}
		total += wait
	}
	return total, true
}
