package reach

import (
	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/text/spelling"
)

// CanonicalAddress returns the same value for all spellings of an address. Unlike notifier.Folded, from which stored
// keys derive, it also ignores differences such as a phone number's trunk prefix.
func CanonicalAddress(address string) string {
	return spelling.CanonicalNumber(notifier.Folded(address))
}

// SameAddress reports whether a and b are spellings of one address.
func SameAddress(a, b string) bool { return CanonicalAddress(a) == CanonicalAddress(b) }

// OtherSpellings returns the other results of notifier.Folded under which the address may be stored.
func OtherSpellings(address string) []string { return spelling.OtherNumbers(notifier.Folded(address)) }
