package email

import (
	"io"
	"net/mail"

	"github.com/notifier/notifier/channels"
)

// Preview writes the email that a call would send, in .eml format. It needs no account: the
// sender is sender@example.com unless the content has its own.
func Preview(w io.Writer, call *channels.Call) error {
	s := Sender{from: &mail.Address{Address: "sender@example.com"}}
	c, err := decodeContent(call.Delivery)
	if err != nil {
		return err
	}
	m, err := s.buildMessage(c, call)
	if err != nil {
		return err
	}
	return m.writeTo(w)
}
