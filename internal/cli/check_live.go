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

// liveTimeout limits the live check of one account.
const liveTimeout = 20 * time.Second

// tryAccounts verifies the credentials of every account and prints a line for each.
// The error reports how many failed.
func (r *checkReport) tryAccounts(ctx context.Context, p *process, c *config.Channels, w io.Writer) error {
	for _, of := range c.All() {
		for _, name := range of.AccountNames() {
			tried := triedAccount{Account: fmt.Sprintf("%s.%s", of.Kind.Channel(), name)}
			done := p.working(time.Now(), "check: verifying %s with its provider", tried.Account)
			tried.Message, tried.OK = tryAccount(ctx, of.Accounts[name])
			done()
			r.Accounts = append(r.Accounts, tried)
			fmt.Fprintf(w, "%s: %s\n", tried.Account, tried.Message)
		}
	}
	if failed := r.refused(); failed > 0 {
		return &notSo{fmt.Sprintf("check: %s failed the live check; see the errors above", phrase.Count(failed, "account"))}
	}
	return nil
}

func tryAccount(ctx context.Context, a config.Account) (said string, ok bool) {
	ch, err := a.Open()
	if err != nil {
		return err.Error(), false
	}
	defer ch.Close()
	live, asks := ch.(channels.LiveChecker)
	if !asks {
		return "ok: skipped, because this channel cannot be verified without sending a message", true
	}
	ctx, cancel := context.WithTimeout(ctx, liveTimeout)
	defer cancel()
	if err := live.Check(ctx); err != nil {
		said := err.Error()
		if !a.Common.AllowPrivate && strings.Contains(said, channels.ErrForbiddenAddress.Error()) {
			said += "; to allow private addresses, set allow_private: true on the account"
		}
		return said, false
	}
	return "ok", true
}
