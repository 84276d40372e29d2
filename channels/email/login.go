package email

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/emersion/go-sasl"
	"github.com/emersion/go-smtp"

	"github.com/notifier/notifier/internal/provider/providertext"
)

const (
	mechLogin   = "LOGIN"
	mechXOAuth2 = "XOAUTH2"
)

// errNoAuth means that the server offers no mechanism that the account can use.
var errNoAuth = errors.New("no supported authentication mechanism")

// staleTokenError wraps the permanent rejection of a cached access token. A new token may still be accepted.
type staleTokenError struct{ error }

// Unwrap returns the server's reply.
func (e staleTokenError) Unwrap() error { return e.error }

// authenticate logs in with XOAUTH2 if the account uses OAuth. Otherwise it prefers PLAIN
// and falls back to LOGIN, which Microsoft 365 requires.
func (c *session) authenticate(ctx context.Context, srv server) error {
	var mechanisms []sasl.Client
	secret := srv.password
	usesCachedToken := false
	if srv.tokens != nil {
		token, cached, err := srv.tokens.currentToken(ctx)
		if err != nil {
			return err
		}
		secret = token
		usesCachedToken = cached
		mechanisms = []sasl.Client{&xoauth2Client{srv.user, token}}
	} else {
		mechanisms = []sasl.Client{sasl.NewPlainClient("", srv.user, srv.password), &loginClient{answers: []string{srv.user, srv.password}}}
	}
	names := make([]string, len(mechanisms))
	for i, mechanism := range mechanisms {
		name, first, err := mechanism.Start()
		if err != nil {
			return err
		}
		if names[i] = name; !c.client.SupportsAuth(name) {
			continue
		}
		err = c.client.Auth(mechanism)
		if reply := (*smtp.SMTPError)(nil); errors.As(err, &reply) {
			if srv.tokens != nil {
				srv.tokens.evictToken(secret)
			}
			// Some servers echo a rejected AUTH line.
			reply.Message = providertext.RemoveCredentials(reply.Message, string(first), secret)
			if usesCachedToken && !reply.Temporary() {
				return staleTokenError{err}
			}
		}
		return err
	}
	_, offered := c.client.Extension("AUTH")
	return fmt.Errorf("%w: the SMTP server offers %q, but the account requires %s", errNoAuth, offered, strings.Join(names, " or "))
}

// loginClient implements AUTH LOGIN. Prompts vary between servers, so it ignores them and
// sends the user name followed by the password.
// https://learn.microsoft.com/en-us/openspecs/exchange_server_protocols/ms-xlogin
type loginClient struct{ answers []string }

// Start begins the login without putting the user name in the AUTH command, because
// some servers do not accept it there.
func (*loginClient) Start() (mech string, first []byte, err error) { return mechLogin, nil, nil }

// Next returns the response to the next prompt.
func (l *loginClient) Next([]byte) ([]byte, error) {
	if len(l.answers) == 0 {
		return nil, sasl.ErrUnexpectedServerChallenge
	}
	answer := l.answers[0]
	l.answers = l.answers[1:]
	return []byte(answer), nil
}

// xoauth2Client implements AUTH XOAUTH2, which Microsoft 365 and Gmail use for access
// tokens.
// https://developers.google.com/workspace/gmail/imap/xoauth2-protocol
type xoauth2Client struct{ user, token string }

// Start sends the user and token as the initial response.
func (x *xoauth2Client) Start() (mech string, first []byte, err error) {
	return mechXOAuth2, []byte("user=" + x.user + "\x01auth=Bearer " + x.token + "\x01\x01"), nil
}

// Next is called only when the server rejects the access token and sends error
// details. XOAUTH2 requires an empty response to them, after which the server sends
// its error code.
func (*xoauth2Client) Next([]byte) ([]byte, error) { return []byte{}, nil }
