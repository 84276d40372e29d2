package email

import "testing"

func TestClassifyError_MayBeBlanket(t *testing.T) {
	t.Parallel()
	for reply, want := range map[string]bool{
		"550 Administrative prohibition":  true,
		"550 Rejected for policy reasons": true,
		"554":                             true,
		"550 5.7.1 No":                    true,
		"554 5.7.1 <ann@example.com>: Recipient address rejected: Access denied": true,

		// Microsoft 365 gives this reply for a mailbox that does not exist.
		"550 5.4.1 Recipient address rejected: Access denied":                       false,
		"550 5.7.1 <ann@example.com>: Recipient address rejected: Domain not found": false,
		"550 5.1.1 No":            false,
		"550 5.1.2 No":            false,
		"550 5.2.1 No":            false,
		"550 Mailbox unavailable": false,
		"550 No such user":        false,
		"550 Invalid recipient":   false,
		"550 Unknown domain":      false,
		"550 Unrouteable address": false,
		"551 Not local":           false,
		"552 Quota exceeded":      false,
		"450 Not now":             false,
	} {
		if got := classifyError(t.Context(), stageRcpt, parseReply(reply), "ann@example.com"); got.MayBeBlanket != want {
			t.Errorf("%s at RCPT: got %+v, want MayBeBlanket %t", reply, got, want)
		}
		if got := classifyError(t.Context(), stageDot, parseReply(reply), "ann@example.com"); got.MayBeBlanket {
			t.Errorf("%s after the text: got %+v, want no MayBeBlanket", reply, got)
		}
	}
}
