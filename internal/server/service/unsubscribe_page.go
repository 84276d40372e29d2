package service

import (
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/unsubscribepage"
)

var _ unsubscribepage.Chooser = (*backend)(nil)

// UnsubscribePage gives the HTTP API the wording from the active templates, so that it reloads with them.
func (b *backend) UnsubscribePage(acceptLanguage string) unsubscribepage.Page {
	return delivery.NewInspector(b.Engine).Rules().Templates.UnsubscribePage(acceptLanguage)
}
