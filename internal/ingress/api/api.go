// Package api implements the HTTP API. It authenticates callers, decodes requests strictly and
// passes them to the interfaces in Config.
//
// A send returns 200 or 202 only after the commit. A 4xx status means that nothing was stored.
// After a 5xx status or no response, the request may have been stored, and the client retries it
// with the same idempotency key. Errors are RFC 9457 problem documents with a notifier.Code.
//
// The package does not listen. NewServer returns a server with the API's limits, which the caller
// starts and shuts down.
package api

import (
	"net/http"

	"github.com/notifier/notifier/internal/ingress/calls"
)

// Pages serves web pages, such as the dashboard, on paths that the API does not use.
type Pages interface {
	http.Handler
	// Serves reports whether path is one of the pages.
	Serves(path string) bool
}

// Config configures a handler.
type Config struct {
	calls.Config
	// Receiver serves /v1/receipts.
	Receiver Receiver
	// PublicURL is the base URL at which providers reach this server, without a trailing slash.
	PublicURL string
	// Links handles unsubscribe links.
	Links Unsubscriber
	// Metrics serves /metrics, and Pages the paths that the API does not use. Both are nil on the main listener of a node
	// that has an admin listener.
	Metrics http.Handler
	Pages   Pages
	// AdminOnly serves only Metrics and Pages, for a separate admin listener.
	AdminOnly bool
}
