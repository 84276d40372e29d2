package risk_test

import (
	"cmp"
	"testing"

	"github.com/notifier/notifier/internal/engine/risk"
)

func TestCompareProbes(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		canLose bool
		// ranks lists groups of equally good probes, best first.
		ranks [][]risk.Probe
	}{
		"unknown outcomes": {true, [][]risk.Probe{
			{{}, {Refused: true}, {Limit: risk.CapLimit, Expiring: true}},
			{{Unknowns: 1}},
			{{Unknowns: 4}},
			{{Limit: risk.CapLimit}, {Limit: risk.RetryLimit}},
			{{Limit: risk.RetryLimit, Unknowns: 1}},
			{{Limit: risk.AtMostOnce}, {Limit: risk.AtMostOnce, Expiring: true}},
			{{Limit: risk.AtMostOnce, ClaimFirst: true}},
			{{Limit: risk.RetryLimit, LastRetry: true, Unknowns: 2}},
		}},
		"refused connections": {false, [][]risk.Probe{
			{{}, {Limit: risk.RetryLimit}},
			{{Unknowns: 2}, {Limit: risk.RetryLimit, LastRetry: true, Unknowns: 2}},
			{{Limit: risk.AtMostOnce}},
			{{Refused: true}},
			{{Refused: true, Limit: risk.AtMostOnce}},
		}},
	} {
		rankOf := map[risk.Probe]int{}
		for rank, group := range tc.ranks {
			for _, p := range group {
				rankOf[p] = rank
			}
		}
		for a := range rankOf {
			for b := range rankOf {
				if got, want := risk.CompareProbes(a, b, tc.canLose), cmp.Compare(rankOf[a], rankOf[b]); got != want {
					t.Errorf("%s: CompareProbes(%+v, %+v) = %d, want %d", name, a, b, got, want)
				}
			}
		}
	}
}
