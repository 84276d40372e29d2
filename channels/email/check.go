package email

import (
	"context"
	"fmt"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
)

// Check connects to the server, authenticates if the account has a user, and disconnects
// without sending an email.
func (s *Sender) Check(ctx context.Context) error { return s.transport.check(ctx) }

func (t *smtpTransport) check(ctx context.Context) error {
	c, at, err := openSession(ctx, t.server, t.tls)
	if err != nil {
		res := classifyError(ctx, at, err, "")
		return fmt.Errorf("%s: %s", res.Reason, res.ProviderStatus)
	}
	defer c.close()
	stop := context.AfterFunc(ctx, c.close)
	defer stop()
	if err := c.client.Noop(); err != nil {
		return fmt.Errorf("%s: %s", notifier.ReasonUnreachable, channels.ShortStatus(err.Error()))
	}
	// A failed QUIT does not fail the check.
	_ = c.client.Quit()
	return nil
}
