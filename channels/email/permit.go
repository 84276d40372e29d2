package email

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"time"
)

// A claim_first email may still need its permit when its dialogue reaches DATA. A crash after the permit loses the
// email, so the permit comes as late as is safe. That is before the first byte of the text, and not before the final
// dot, because some relays deliver a text that has no final dot.

const (
	// slowPermit is the wait for a permit after which the server may have given up on the connection.
	slowPermit = 100 * time.Millisecond
	// hangUpTimeout is how long a read waits to find that the server has already closed the connection.
	hangUpTimeout = 5 * time.Millisecond
)

// prepareForText gets the session ready for the text, after a wait for the permit.
func (c *session) prepareForText(waited time.Duration) (stage, error) {
	switch {
	case c.deliversFromData():
		return c.sendData()
	case waited >= slowPermit:
		return stageContent, c.checkAwaitsText()
	}
	return stageContent, nil
}

// deliversFromData reports whether the server starts a delivery as soon as it gets DATA. msmtpd does, so its recipient
// would get a blank email if the connection then closed for lack of a permit.
func (c *session) deliversFromData() bool { return strings.Contains(c.conn.greeting, " msmtpd") }

// checkAwaitsText returns an error if the server has closed the connection, or has replied before the text. Writing to
// such a connection can still succeed, which would make the outcome of an unsent email unknown.
func (c *session) checkAwaitsText() error {
	if err := c.conn.SetReadDeadline(time.Now().Add(hangUpTimeout)); err != nil {
		return err
	}
	_, err := c.conn.in.Peek(1)
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded):
		return c.conn.SetReadDeadline(time.Time{})
	case err != nil:
		return fmt.Errorf("the SMTP server closed the connection while the email waited for the ledger: %w", err)
	}
	return errors.New("the SMTP server ended the transaction while the email waited for the ledger")
}
