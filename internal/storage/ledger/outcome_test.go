package ledger

import (
	"strings"
	"testing"

	"github.com/notifier/notifier"
)

func TestMayHaveArrivedSQL_MatchesTheRule(t *testing.T) {
	t.Parallel()
	for o := notifier.OutcomeUnknown; o <= notifier.OutcomeNotSent; o++ {
		listed := strings.Contains(MayHaveArrivedSQL, "'"+o.String()+"'")
		if want := MayHaveArrived(o); listed != want {
			t.Errorf("%s: listed in SQL: %t, want %t", o, listed, want)
		}
	}
}
