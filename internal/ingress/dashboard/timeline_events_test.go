package dashboard

import (
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/reach"
)

func TestAttemptEvent_NotSent(t *testing.T) {
	t.Parallel()
	d := &notifier.DeliveryState{Channel: notifier.ChannelEmail, State: notifier.StateRejected, Reason: notifier.ReasonRefused}
	for reason, want := range map[notifier.Reason]event{
		notifier.ReasonRefused:   {Tone: "bad", Title: "Rejected by "},
		notifier.ReasonThrottled: {Tone: "quiet", Title: "Attempt ended without sending"},
	} {
		got := attemptEvent(d, &notifier.AttemptView{Outcome: notifier.OutcomeNotSent.String(), Reason: reason})
		if got.Tone != want.Tone || !strings.HasPrefix(got.Title, want.Title) {
			t.Errorf("%s: got %s %q, want %s %q", reason, got.Tone, got.Title, want.Tone, want.Title)
		}
	}
}

// The event links to the unused email that the fallback replaces, but the receipt was for the SMS.
func TestCreationEvent_FallbackAfterReceipt(t *testing.T) {
	t.Parallel()
	unused := notifier.DeliveryID{Notification: notifier.NewID(time.Now(), 1, [8]byte{}), Ordinal: 1}
	n := &notifier.Notification{Deliveries: []notifier.DeliveryState{
		{Channel: notifier.ChannelSMS},
		{Channel: notifier.ChannelEmail, ID: unused, Acts: []notifier.ActView{{Act: notifier.ActRedrive, By: reach.ByRoute}}},
		{Channel: notifier.ChannelEmail, RedriveOf: unused},
	}}
	if got := creationEvent(n, &n.Deliveries[2]); got.Related != unused || !strings.HasSuffix(got.Relation, "in place of") {
		t.Errorf("got %q %s, want a fallback in place of %s", got.Relation, got.Related, unused)
	}
}
