package email

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/provider/mailevent"
)

// A reply has the same meaning in an SMTP session, a forwarded bounce and a provider's event.
func TestDeadMailbox_SameForEverySource(t *testing.T) {
	t.Parallel()
	receiver := newReceiver(t, newSecret)
	for reply, want := range map[string]bool{
		"550 5.1.1 User unknown in relay recipient table":   true,
		"550 5.1.1 <quota@example.com>: Postfach unbekannt": true,
		"551 5.1.6 Moved":                                 true,
		"550 5.1.10 RecipientNotFound":                    true,
		"552 5.1.1 No such user":                          true,
		"552 5.1.1 Rejected":                              false,
		"552 5.1.1 This mailbox is over quota":            false,
		"550 5.1.1 The account is full":                   false,
		"550 5.1.1 Too many recipients":                   false,
		"550 5.1.1 Blocked as spam":                       false,
		"550 5.1.1 Relay access denied":                   false,
		"550 5.1.1 Sender address rejected: User unknown": false,
		"550 5.7.1 User unknown":                          false,
		"450 4.1.1 User unknown":                          false,

		// Only a reply that blames the sender spares the address.
		"550 5.1.1 <shop@example.com>: unauthorized sender": false,
		"550 5.1.1 Unauthorised sender":                     false,
		"550 5.1.1 Invalid sender":                          false,
		"550 5.1.1 Sender rejected":                         false,
		"550 5.1.1 Sender denied":                           false,
		"550 5.1.1 <sender@example.com>: user not found":    true,
		"550 5.1.1 Mailbox unavailable, return to sender":   true,
	} {
		for _, at := range []stage{stageMail, stageRcpt, stageDot} {
			got := classifyReply(at, parseReply(reply), "ann@example.com")
			if dead := got.Outcome == notifier.OutcomeInvalidAddress; dead != (want && at != stageMail) {
				t.Errorf("%s at stage %d: got %+v", reply, at, got)
			}
		}

		code := strings.Fields(reply)[1]
		body := fmt.Sprintf(`{"delivery": %q, "event": "bounced", "status": %q, "diagnostic": "smtp; %s"}`, testDelivery.ID, code, reply)
		receipts, err := receiver.Receipts("", signCallback(t, newSecret, body, time.Now()), []byte(body))
		if err != nil {
			t.Fatal(err)
		}
		if got := receipts[0]; (got.Reason == notifier.ReasonInvalidAddress) != want || got.ProviderStatus != "bounced "+code {
			t.Errorf("%s in a bounce: got %+v", reply, got)
		}

		body = fmt.Sprintf(`{"event": "bounce", "email": "ann@example.com", "timestamp": 1, "reason": %q}`, reply)
		events, err := mailevent.Parse(mailevent.SendGrid, []byte(body))
		if err != nil || (events[0].Kind == mailevent.HardBounce) != want {
			t.Errorf("%s in an event: got %+v, %v", reply, events, err)
		}
	}
}
