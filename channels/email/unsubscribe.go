package email

import (
	"net/mail"
	"strings"

	"github.com/notifier/notifier/channels"
)

// unsubscribeToken is the last path segment of a recipient's unsubscribe link. Content is
// rendered once for all addresses, so it has a placeholder until the email is built.
type unsubscribeToken string

func unsubscribeTokenFromLink(link string) unsubscribeToken {
	return unsubscribeToken(link[strings.LastIndexByte(link, '/')+1:])
}

// fillPlaceholders replaces the placeholders in s, unless the email has no link.
func (t unsubscribeToken) fillPlaceholders(s string) string {
	if t == "" {
		return s
	}
	return strings.ReplaceAll(s, channels.UnsubscribeSlot, string(t))
}

// fillName returns a copy of a with the placeholders in its display name replaced.
func (t unsubscribeToken) fillName(a *mail.Address) *mail.Address {
	return &mail.Address{Name: t.fillPlaceholders(a.Name), Address: a.Address}
}
