package email

import (
	"context"
	"fmt"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
)

// Verify tests the account's credentials and sender without sending an email. It implements
// [channels.LiveVerifier].
func (s *Sender) Verify(ctx context.Context) (notVerified []string, err error) {
	return s.transport.verify(ctx)
}

// Check is like [Sender.Verify], but returns only the error.
func (s *Sender) Check(ctx context.Context) error {
	_, err := s.Verify(ctx)
	return err
}

// verify logs in, begins an email from the sender to itself, and quits before DATA. It names a
// recipient because some servers, such as Postfix, report a rejected sender only after RCPT.
func (t *smtpTransport) verify(ctx context.Context) (notVerified []string, err error) {
	c, at, err := openSession(ctx, t.server, t.tls)
	if err != nil {
		return nil, resultError(classifyError(ctx, at, err, ""))
	}
	defer c.close()
	stop := context.AfterFunc(ctx, c.close)
	defer stop()
	from := t.sender.from.Address
	at = stageMail
	if err = c.client.Mail(from, nil); err == nil {
		at, err = stageRcpt, c.client.Rcpt(from, nil)
	}
	note := "the From header, which some servers check only after receiving a whole email"
	if err != nil {
		res := classifyError(ctx, at, err, "")
		if res.Reason == notifier.ReasonBadCredentials || res.Reason == notifier.ReasonUnreachable {
			return nil, fmt.Errorf("%w (while testing the sender %s)", resultError(res), from)
		}
		// A sender such as no-reply often has no mailbox.
		note = fmt.Sprintf("the sender, because the server declined an email to %s: %s", from, res.ProviderStatus)
	}
	_ = c.client.Quit() // a failed QUIT does not fail the check
	return []string{note}, nil
}

// resultError describes the failure of a request that sends no email.
func resultError(res channels.Result) error {
	return fmt.Errorf("%s: %s", res.Reason, res.ProviderStatus)
}
