package request

import (
	"errors"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/policy"
)

// The redrive command recognizes these texts in a server's responses, so keep their words.
const (
	// ExpiredSignIn starts the error for a redrive of an expired sign-in message.
	ExpiredSignIn = "the notification has expired, so its sign-in code or link probably no longer works: have the application send a new one"
	// ErasedSignIn replaces ExpiredSignIn for a type that a new expiry cannot send.
	ErasedSignIn = ExpiredSignIn + "; this type's content is erased when it expires"
	// SignInExpiryWarning is the warning about a bulk redrive of a sign-in type with a new expiry.
	SignInExpiryWarning = "with a new expiry, a redrive of this type also sends sign-in codes or links that have expired"
)

// IsSignIn reports whether a type's messages are useless once they have expired, because they hold a sign-in link or a
// one-time code of any kind. p is nil if the type no longer has a policy.
func IsSignIn(p *policy.Policy) bool { return p != nil && (p.SignIn || p.HasCode()) }

// ExplainExpiredSignIn replaces a ledger's advice to redrive with a new expiry, if p is a sign-in type. It returns
// other errors unchanged.
func ExplainExpiredSignIn(p *policy.Policy, err error) error {
	conflict, ok := errors.AsType[*notifier.Error](err)
	hasExpired := ok && conflict.Code == notifier.CodeStateConflict && conflict.Field == "expires_at"
	if !hasExpired || !IsSignIn(p) {
		return err
	}
	if p.ShortLived() {
		return &notifier.Error{Code: conflict.Code, Message: ErasedSignIn}
	}
	explained := *conflict
	explained.Message = ExpiredSignIn
	return &explained
}
