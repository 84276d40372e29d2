package smtpreply

import "testing"

func TestProvesDeadMailbox_UnknownUserOutweighsRejectedSender(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]bool{
		"550 5.1.1 Invalid sender or recipient: no such user": true,
		"550 5.1.1 Invalid sender":                            false,
	} {
		if got := (Failure{Code: "5.1.1", Text: text}).ProvesDeadMailbox(); got != want {
			t.Errorf("%s: got %t, want %t", text, got, want)
		}
	}
}
