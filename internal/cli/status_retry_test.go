package cli

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
)

func TestStatus_ExplainsWaits(t *testing.T) {
	t.Parallel()
	for reason, want := range map[notifier.Reason]struct{ next, advice string }{
		notifier.ReasonBackoff:      {"next attempt", ""},
		notifier.ReasonPaused:       {"next attempt", ""},
		notifier.ReasonBreaker:      {"next attempt", "until the provider or receiver works again"},
		notifier.ReasonLiveCheck:    {"next check", "passes a live check"},
		notifier.ReasonRetryHeld:    {"next check", "held while the provider fails"},
		notifier.ReasonRetryBudget:  {"next attempt", "retry_budget limits retries"},
		notifier.ReasonRetryCounter: {"next attempt", "allows no more retries"},
		notifier.ReasonLedgerError:  {"next attempt", "check the server's log"},
	} {
		var out strings.Builder
		printDelivery(&out, &notifier.DeliveryState{Channel: notifier.ChannelSMS, State: notifier.StatePending, Reason: reason,
			PossibleEffects: 2, NextAttemptAt: new(time.Now())}, "")
		lines := strings.SplitN(strings.TrimSpace(out.String()), "\n", 3)
		if !strings.Contains(lines[0], "pending ("+string(reason)+")") || !strings.Contains(lines[0], want.next) {
			t.Errorf("%s: got %q, want the reason and %q", reason, lines[0], want.next)
		}
		if advice := strings.Join(lines[2:], ""); !strings.Contains(advice, want.advice) || want.advice == "" && advice != "" {
			t.Errorf("%s: got the advice %q, want %q", reason, advice, want.advice)
		}
	}
}

func TestStatus_NumbersAttemptsByPosition(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	printDelivery(&out, &notifier.DeliveryState{Attempts: []notifier.AttemptView{{Fence: 1}, {Fence: 2}, {Fence: 13}, {Fence: 14, Late: true}}}, "")
	got := regexp.MustCompile(`#\d+|--`).FindAllString(out.String(), -1)
	if want := []string{"#1", "#2", "#3", "--"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want the labels %q", &out, want)
	}
}

func TestStatus_ExplainsWaitForRetryCounter(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	printDelivery(&out, &notifier.DeliveryState{
		Channel: notifier.ChannelSMS, State: notifier.StatePending, Reason: notifier.ReasonRetryCounter, PossibleEffects: 3, NextAttemptAt: new(time.Now()),
		Attempts: []notifier.AttemptView{{Outcome: "not_sent", Reason: notifier.ReasonRetryCounter, ProviderStatus: "retry counter is full: hourly"}},
	}, "")
	for text, want := range map[string]bool{"allows no more retries": true, "hourly": true, "next attempt": true, "held": false} {
		if got := strings.Contains(out.String(), text); got != want {
			t.Errorf("got %q, want %q in it: %t", &out, text, want)
		}
	}
}
