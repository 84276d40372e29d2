package status

import (
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier/internal/engine/account"
	"github.com/notifier/notifier/internal/engine/account/alarm"
)

func TestPartialOutageProblem_AdvisesNoFailingBackup(t *testing.T) {
	t.Parallel()
	primary, backup := account.Key{Name: "main"}, account.Key{Name: "backup"}
	var f facts
	f.Accounts = map[account.Key]alarm.AccountView{primary: {PartlyDown: true, Backup: backup.Name}, backup: {PartlyDown: true}}
	if got := f.partialOutageProblem(primary).Remedy; got != PartialOutage.Remedy {
		t.Errorf("got %q, want no advice to fail over", got)
	}
}

func TestPartialOutageHistory(t *testing.T) {
	t.Parallel()
	const defaultProbe = 10 * time.Second
	// Each character is a check, which finds the account partly down ("x") or not (".").
	repeat := strings.Repeat
	quarterHour := repeat("x", 91)
	for name, tc := range map[string]struct {
		checks string
		probe  time.Duration
		want   bool
	}{
		"just under 15 minutes":       {repeat("x", 90), defaultProbe, false},
		"15 minutes":                  {quarterHour, defaultProbe, true},
		"moments on a busy account":   {repeat("x....", 1000), defaultProbe, false},
		"two periods of ten minutes":  {repeat("x", 60) + "." + repeat("x", 60), defaultProbe, false},
		"a gap of 50 seconds":         {quarterHour + ".....", defaultProbe, true},
		"a gap of a minute":           {quarterHour + "......", defaultProbe, false},
		"a moment after the recovery": {quarterHour + "......x", defaultProbe, false},
		"a short probe interval":      {"xx", 100 * time.Millisecond, true},
		"a long probe interval":       {quarterHour, time.Hour, true},
		"a gap with a long interval":  {quarterHour + "......", time.Hour, false},
	} {
		var h partialOutageHistory
		now := time.Now()
		for _, check := range tc.checks {
			now = now.Add(Interval)
			h = h.next(alarm.AccountView{PartlyDown: check == 'x', ProbeInterval: tc.probe}, now)
		}
		if h.lasting != tc.want {
			t.Errorf("%s: got %t, want %t", name, h.lasting, tc.want)
		}
	}
}
