package dashboard

import (
	"net/url"
	"strings"
	"unicode/utf8"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/text/lazyregexp"
)

// addressPattern matches email addresses and phone numbers.
var addressPattern = lazyregexp.New(`[^\s/:;,<>"'@]+@[^\s/:;,<>"'@]+|\+[0-9][0-9 ()-]{5,}[0-9]`)

// maskAddresses masks the addresses in text from clients and providers.
func maskAddresses(text string) string { return addressPattern.ReplaceAllStringFunc(text, maskAddress) }

// maskAddress keeps enough of an address for an operator to recognize it: an email's first
// letter and domain, a phone number's last four digits, or a URL's host.
func maskAddress(address string) string {
	if strings.Contains(address, "://") {
		if u, err := url.Parse(address); err == nil {
			return u.Scheme + "://" + u.Host + "/***"
		}
		return notifier.Redact(address)
	}
	if at := strings.LastIndex(address, "@"); at > 0 {
		_, size := utf8.DecodeRuneInString(address)
		return address[:size] + "***" + address[at:]
	}
	if number := notifier.Folded(address); strings.HasPrefix(number, "+") && len(number) > 7 {
		return "***" + number[len(number)-4:]
	}
	return notifier.Redact(address)
}
