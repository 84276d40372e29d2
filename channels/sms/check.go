package sms

import (
	"context"
	"errors"
	"fmt"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
)

// Check fetches the Twilio account to verify that the credentials are valid and
// the account is active. It sends no message.
// https://www.twilio.com/docs/iam/api/account#fetch-an-account-resource
func (s *Sender) Check(ctx context.Context) error {
	var account struct {
		Status string `json:"status"`
	}
	err := s.fetchJSON(ctx, s.cfg.accountURL()+".json", &account)
	var refused *statusError
	switch {
	case errors.As(err, &refused) && refused.Reason == notifier.ReasonBadCredentials:
		return fmt.Errorf("%w: check that auth_token is the current token for account_sid", err)
	case err != nil:
		return err
	case account.Status != "active":
		return fmt.Errorf("the Twilio account is %q: it must be active to send", channels.ShortStatus(account.Status))
	}
	return nil
}
