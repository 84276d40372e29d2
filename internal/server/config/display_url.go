package config

import (
	"strings"

	"github.com/notifier/notifier/internal/text/serverurl"
)

// Place returns a URL without its credentials and options, for display. If the URL is invalid,
// only the scheme is kept.
func Place(url string) string {
	u, err := serverurl.ParseStore(url)
	if err != nil {
		scheme, _, _ := strings.Cut(url, "://")
		return scheme + "://…"
	}
	return (&serverurl.URL{Scheme: u.Scheme, Hosts: u.Hosts, Path: u.Path}).String()
}
