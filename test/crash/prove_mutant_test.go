//go:build measure

package crash

import (
	"slices"
	"testing"

	"github.com/notifier/notifier/internal/reconcile"
	"github.com/notifier/notifier/internal/testkit"
)

// Without permits, only the claim in Redis prevents a duplicate after a crash.
func TestProve_DetectsAMissingPermit(t *testing.T) {
	p := newProof(t, testkit.Binary(t, "faultpoint", "mutant_no_permit"))
	p.run(150, 3, []proveFault{{"crash", p.killAllAndFlush}})
	v := p.verify()
	for _, problem := range v.disagreements {
		t.Error(problem)
	}
	found := slices.ContainsFunc(v.report.Violations, func(v reconcile.Violation) bool { return v.Kind == reconcile.KindDuplicate })
	if v.exitCode != 3 || !found || len(v.broken) == 0 {
		t.Errorf("got exit code %d, %+v and %d findings of checkLog, want 3 and duplicates", v.exitCode, v.report.Violations, len(v.broken))
	}
	t.Logf("without permits, reconcile exits with %d and names %d violations", v.exitCode, v.report.ViolationCount)
}
