package cli

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/server/config"
	"github.com/notifier/notifier/internal/text/phrase"
)

// liveTimeout is the timeout for verifying one account's credentials in "check -live".
const liveTimeout = 20 * time.Second

// verifyAccounts verifies the credentials of every account and prints a line for each.
// The error reports how many failed.
func (r *checkReport) verifyAccounts(ctx context.Context, p *process, c *config.Channels, w io.Writer) error {
	for _, of := range c.All() {
		for _, name := range of.AccountNames() {
			result := accountResult{Account: fmt.Sprintf("%s.%s", of.Kind.Channel(), name)}
			done := p.showProgress(time.Now(), "check: verifying %s with its provider", result.Account)
			result.Message, result.OK = verifyAccount(ctx, of.Accounts[name])
			done()
			r.Accounts = append(r.Accounts, result)
			fmt.Fprintf(w, "%s: %s\n", result.Account, result.Message)
		}
	}
	if failed := r.countFailedAccounts(); failed > 0 {
		return &checkFailedError{fmt.Sprintf("check: %s failed the live check; see the errors above", phrase.Count(failed, "account"))}
	}
	return nil
}

func verifyAccount(ctx context.Context, a config.Account) (message string, ok bool) {
	ch, err := a.Open()
	if err != nil {
		return err.Error(), false
	}
	defer ch.Close()
	live, canCheck := ch.(channels.LiveChecker)
	if !canCheck {
		return "ok: skipped, because this channel cannot be verified without sending a message", true
	}
	ctx, cancel := context.WithTimeout(ctx, liveTimeout)
	defer cancel()
	if err := live.Check(ctx); err != nil {
		message := err.Error()
		if !a.Common.AllowPrivate && strings.Contains(message, channels.ErrForbiddenAddress.Error()) {
			message += "; to allow private addresses, set allow_private: true on the account"
		}
		return message, false
	}
	return "ok", true
}
