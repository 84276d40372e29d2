package email_test

import (
	"net/mail"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/email"
	"github.com/notifier/notifier/channels/simulate"
)

func TestSend_SeveralReplyAddresses(t *testing.T) {
	t.Parallel()
	fields := map[string]any{"reply_to": []any{"Lee, Ann <ann@example.com>", "x <x@example.com>, y <bob@example.com>", "ANN@example.com"}}
	want := []*mail.Address{{Name: "Lee, Ann", Address: "ann@example.com"}, {Name: "x <x@example.com>, y", Address: "bob@example.com"}}

	messages := make(chan string, 1)
	s, err := simulate.Start(simulate.Config{Dir: t.TempDir(), Arrived: func(e simulate.Entry) { messages <- e.Text }})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	headers := map[string]mail.Header{"smtp": headersOverSMTP(t, startServer(t), func(*email.Config) {}, callWith(t, fields))}
	for _, provider := range providers {
		if got := openAPI(t, provider, s).Send(t.Context(), callWith(t, fields)); got.Outcome != notifier.OutcomeSent {
			t.Fatalf("%s: got %+v", provider, got)
		}
		m, err := mail.ReadMessage(strings.NewReader(<-messages))
		if err != nil {
			t.Fatal(err)
		}
		headers[provider] = m.Header
	}
	for provider, h := range headers {
		if got, err := h.AddressList("Reply-To"); err != nil || !cmp.Equal(got, want) {
			t.Errorf("%s: got %v, %v, want %v", provider, got, err, want)
		}
	}
}

// Resend rejects a retry whose body differs, even if an earlier release made the first attempt.
func TestResend_SingleReplyAddressKeepsItsBytes(t *testing.T) {
	t.Parallel()
	const want = `"reply_to":"\"Q&A\" <help@example.com>"`
	if got := requestFor(t, "resend", callWith(t, map[string]any{"reply_to": "Q&A <help@example.com>"})); !strings.Contains(got, want) {
		t.Errorf("got %s, want %s", got, want)
	}
}
