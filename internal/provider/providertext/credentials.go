package providertext

import (
	"cmp"
	"encoding/base64"
	"net/url"
	"slices"
	"strings"

	"github.com/notifier/notifier/internal/text/lazyregexp"
)

// minCredentialLen is the length of the shortest credential that is removed. Shorter ones would match ordinary text.
const minCredentialLen = 4

// credentialPart matches the parts of a credential that percent-encoding and JSON or HTML escaping leave unchanged.
var credentialPart = lazyregexp.New(`[A-Za-z0-9]{8,}`)

// RemoveCredentials removes credentials from text, whether they are literal, percent-encoded or in base64.
func RemoveCredentials(text string, credentials ...string) string {
	var forms []string
	for _, c := range credentials {
		if len(c) >= minCredentialLen {
			forms = append(forms, c, url.QueryEscape(c), base64.StdEncoding.EncodeToString([]byte(c)))
		}
	}
	// Start with the longest, which may contain a shorter one.
	slices.SortFunc(forms, func(a, b string) int { return cmp.Compare(len(b), len(a)) })
	for _, form := range forms {
		text = strings.ReplaceAll(text, form, ellipsis)
	}
	return text
}

// withParts adds the parts by which credentials are recognized under any escaping.
func withParts(credentials []string) []string {
	return append(credentialPart.FindAllString(strings.Join(credentials, " "), -1), credentials...)
}
