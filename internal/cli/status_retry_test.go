package cli

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
)

func TestStatus_ExplainsHeldRetry(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name     string
		channel  notifier.Channel
		reason   notifier.Reason
		unknowns int
		held     bool
	}{
		{"two unknown outcomes", notifier.ChannelSMS, notifier.ReasonBackoff, 2, true},
		{"open circuit breaker", notifier.ChannelEmail, notifier.ReasonBreaker, 2, true},
		{"first retry", notifier.ChannelSMS, notifier.ReasonBackoff, 1, false},
		{"pause", notifier.ChannelSMS, notifier.ReasonPaused, 2, false},
		{"webhook", notifier.ChannelWebhook, notifier.ReasonBackoff, 4, false},
	} {
		var out strings.Builder
		printDelivery(&out, &notifier.DeliveryState{Channel: c.channel, State: notifier.StatePending, Reason: c.reason,
			PossibleEffects: c.unknowns, NextAttemptAt: new(time.Now())}, "")
		for text, want := range map[string]bool{"next check": c.held, "held while the provider fails": c.held, "next attempt": !c.held} {
			if got := strings.Contains(out.String(), text); got != want {
				t.Errorf("%s: got %q, want %q in it: %t", c.name, &out, text, want)
			}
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
		Channel: notifier.ChannelSMS, State: notifier.StatePending, Reason: notifier.ReasonBackoff, PossibleEffects: 3, NextAttemptAt: new(time.Now()),
		Attempts: []notifier.AttemptView{{Outcome: "not_sent", Reason: notifier.ReasonGate, ProviderStatus: "retry counter is full: hourly"}},
	}, "")
	for text, want := range map[string]bool{"allows no more retries": true, "hourly": true, "next attempt": true, "held": false} {
		if got := strings.Contains(out.String(), text); got != want {
			t.Errorf("got %q, want %q in it: %t", &out, text, want)
		}
	}
}
