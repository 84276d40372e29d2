package simulate

import (
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"strings"
)

const (
	authPlain   = "PLAIN"
	authLogin   = "LOGIN"
	authXOAuth2 = "XOAUTH2"
)

var (
	errNotBase64 = errors.New("AUTH response is not valid base64")
	errCancelled = errors.New("authentication cancelled by the client")
)

// handleAuth handles AUTH, which requires TLS. The password doubles as the XOAUTH2
// access token.
func (c *smtpConn) handleAuth(arg string) error {
	mech, first, _ := strings.Cut(arg, " ")
	mech = strings.ToUpper(mech)
	switch {
	case !c.secure:
		return c.reply("538 5.7.11 Encryption required: STARTTLS first")
	case c.user != "":
		return c.reply("503 5.5.1 Already authenticated")
	case mech != authPlain && mech != authLogin && mech != authXOAuth2:
		return c.reply("504 5.5.4 Unrecognized authentication type; supported: PLAIN, LOGIN, XOAUTH2")
	}
	files := &c.s.srv.files
	credentials, err := c.readCredentials(mech, first)
	switch {
	case errors.Is(err, errNotBase64):
		return c.reply("501 5.5.2 Not base64")
	case errors.Is(err, errCancelled):
		return c.reply("501 5.7.0 Authentication cancelled")
	case err != nil:
		return err
	}
	if f := c.takeFault(StageAuth, "", ""); f != nil {
		return c.replyFault(f)
	}
	// Several accounts can share the login, and stay distinct in Entry.Account, as USER+NAME.
	login, password, _ := strings.Cut(credentials, "\x00")
	if user, _, _ := strings.Cut(login, "+"); user != files.SMTPUser || subtle.ConstantTimeCompare([]byte(password), []byte(files.SMTPPassword)) == 0 {
		if mech == authXOAuth2 {
			// When an XOAUTH2 login fails, the server first sends the error details and waits for
			// an empty response. Only then does it reply 535.
			if _, err := c.sendChallenge(`{"status":"401","schemes":"bearer","scope":"https://mail.example.com/"}`); err != nil && !errors.Is(err, errCancelled) {
				return err
			}
		}
		return c.reply("535 5.7.8 Authentication credentials invalid")
	}
	c.user = login
	return c.reply("235 2.7.0 Authentication successful")
}

// readCredentials returns the user and the password or token, with a NUL between them.
func (c *smtpConn) readCredentials(mech, first string) (string, error) {
	question := map[string]string{authLogin: "Username:"}[mech] // other mechanisms use an empty challenge
	answer, err := decodeAuthResponse(first)
	if first == "" {
		answer, err = c.sendChallenge(question)
	}
	if err != nil {
		return "", err
	}
	switch mech {
	case authLogin:
		password, err := c.sendChallenge("Password:")
		return answer + "\x00" + password, err
	case authXOAuth2:
		// The XOAUTH2 format is "user=NAME\x01auth=Bearer TOKEN\x01\x01".
		user, rest, _ := strings.Cut(strings.TrimPrefix(answer, "user="), "\x01auth=Bearer ")
		return user + "\x00" + strings.TrimSuffix(rest, "\x01\x01"), nil
	}
	// PLAIN sends three NUL-separated fields: an optional identity to act as, the user and
	// the password (RFC 4616). Skip the first.
	_, credentials, _ := strings.Cut(answer, "\x00")
	return credentials, nil
}

// sendChallenge sends an AUTH challenge and returns the decoded response.
func (c *smtpConn) sendChallenge(question string) (string, error) {
	if err := c.reply("334 " + base64.StdEncoding.EncodeToString([]byte(question))); err != nil {
		return "", err
	}
	line, err := c.readLine()
	if err != nil {
		return "", err
	}
	return decodeAuthResponse(line)
}

func decodeAuthResponse(s string) (string, error) {
	if s == "*" {
		return "", errCancelled
	}
	b, err := base64.StdEncoding.DecodeString(s)
	if err != nil {
		return "", errNotBase64
	}
	return string(b), nil
}
