package status

import (
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account"
	"github.com/notifier/notifier/internal/engine/account/alarm"
)

// The advice must be safe to follow without the runbook, and must refer to the right step of it.
func TestLedgerRewound_Remedy(t *testing.T) {
	t.Parallel()
	fix := LedgerRewound.Remedy
	for _, want := range []string{`report of "notifier pauses"`, "its own Redis", "docs/operations/restore.md (from step 2)"} {
		if !strings.Contains(fix, want) {
			t.Errorf("got %q, want it to contain %q", fix, want)
		}
	}
	runbook, err := os.ReadFile("../../../docs/operations/restore.md")
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(runbook), "## 2. Read the report") {
		t.Error(`step 2 of the runbook is no longer "Read the report"`)
	}
}

func TestListDegradations_IsCompleteAndSorted(t *testing.T) {
	t.Parallel()
	source, err := os.ReadFile("degradations.go")
	if err != nil {
		t.Fatal(err)
	}
	var got, want []string
	for _, match := range regexp.MustCompile(`newDegradation\("(.+?)"`).FindAllStringSubmatch(string(source), -1) {
		want = append(want, match[1])
	}
	slices.Sort(want)
	for _, kind := range ListDegradations() {
		got = append(got, kind.Component)
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestFormatReadiness(t *testing.T) {
	t.Parallel()
	config := New(RedisConfig, Subject{})
	config.Faults = []string{"one", "two"}
	accounts := OfAccounts(maps.All(map[account.Key]alarm.AccountView{
		smsMain: {State: alarm.AccountStalled, Stalled: true, LastResponse: "503"},
		{Channel: notifier.ChannelAPNs, Name: "shop"}: {State: alarm.AccountStopped, SuppressionSuspended: true},
		{Channel: notifier.ChannelFCM, Name: "shop"}:  {State: alarm.AccountPartlyFailing, LastResponse: "401"},
	}))
	degraded, faults := FormatReadiness(append([]Problem{config, New(CheckFailed, Subject{})}, accounts...))
	if want := []string{"redis_config", "account:apns.shop", "account:sms.main", "invalidation:apns.shop"}; !slices.Equal(degraded, want) {
		t.Errorf("got %q, want %q", degraded, want)
	}
	if want := []string{"redis_config: one", "redis_config: two", "account:sms.main: last response: 503"}; !slices.Equal(faults, want) {
		t.Errorf("got %q, want %q", faults, want)
	}
}
