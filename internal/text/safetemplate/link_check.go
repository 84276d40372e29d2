package safetemplate

import (
	"net/url"
	"strings"
	"text/template/parse"
)

// Encoding cannot stop every value from redirecting a link, because ".other.test" and ".." need none. So checkLinks
// reads the finished output, in which it no longer matters which branches ran. It changes nothing, and its time is
// linear in the size of the output.

// LinkChanged starts the message of the Error for a value that would move a link to another domain, or out of its path.
const LinkChanged = "a value would change a link's"

const (
	hostChanged = LinkChanged + ` domain; start the value with a slash, or pass the whole host as one value`
	pathLeft    = LinkChanged + ` path with ".."; percent-encode its slashes, or pass the whole path as one value`
	pathCut     = LinkChanged + ` path and query with "?"; percent-encode the value, or pass the whole path as one value`
)

// linkFault is a value that moves a link.
type linkFault struct {
	action  parse.Pos
	message string
}

const schemeEnd = "://"

// checkLinks returns the first value that moves an http or https link, or nil.
func (r rendered) checkLinks() *linkFault {
	// A path can contain further links. It is checked once, up to checkedTo.
	at, checkedTo := 0, 0
	isParameter := false
	for len(r.values) > 0 {
		i := strings.Index(r.text[at:], schemeEnd)
		if i < 0 {
			break
		}
		before := r.text[at : at+i]
		at += i + len(schemeEnd)
		if j := strings.LastIndexAny(before, endsURL+"?#"); j >= 0 {
			isParameter = before[j] == '?' || before[j] == '#'
		}
		if !r.startsLink(at) {
			continue
		}
		var fault *linkFault
		switch isEncoded := isParameter && !r.hasCredentials(at); {
		case at >= checkedTo && isEncoded:
			checkedTo, fault = r.checkParameter(at)
		case at >= checkedTo:
			checkedTo, fault = r.checkLink(at)
		case !isEncoded:
			_, fault = r.checkHost(at)
		}
		if fault != nil {
			return fault
		}
	}
	return nil
}

// startsLink reports whether the "://" that ends at offset belongs to a web link that a value may change. A link in the
// middle of a value, such as a user's comment, is not the template's. It drops the earlier values.
func (r *rendered) startsLink(offset int) bool {
	r.skipTo(offset)
	for _, scheme := range []string{"https://", "http://"} {
		if start := offset - len(scheme); start >= 0 && strings.EqualFold(r.text[start:offset], scheme) {
			return len(r.values) > 0 && r.values[0].from >= start
		}
	}
	return false
}

// hasCredentials reports whether the host at offset has an @. The text before an @ can contain an encoded slash that a
// browser does not decode.
func (r rendered) hasCredentials(offset int) bool {
	return strings.Contains(r.text[offset:r.findEnd(offset, "/?#", "")], "@")
}

// checkLink checks the link whose host starts at offset, and returns the end of its path.
func (r rendered) checkLink(offset int) (end int, fault *linkFault) {
	end, fault = r.checkHost(offset)
	if fault != nil || !strings.HasPrefix(r.text[end:], "/") {
		return end, fault
	}
	return r.checkPath(end)
}

// checkParameter is like checkLink for a link in the query or fragment of another link, where its values are encoded
// once more. It returns the end of the parameter.
func (r rendered) checkParameter(offset int) (end int, fault *linkFault) {
	end = r.findEnd(offset, "", "&")
	decoded := r.rewriteValues(offset, end, decodeParameter)
	decoded.isURL = true
	_, fault = decoded.checkLink(0)
	return end, fault
}

func decodeParameter(s string) string {
	if decoded, err := url.PathUnescape(s); err == nil {
		return decoded
	}
	return s
}

// findEnd returns the position, from offset on, at which a link ends or has one of delimiters, or at which the
// template's own text has one of ownDelimiters. Fewer characters end a link in a value than in the template, because a
// value could otherwise hide its rest from the check.
func (r rendered) findEnd(offset int, delimiters, ownDelimiters string) int {
	for i := offset; i < len(r.text); i++ {
		c := r.text[i]
		isCharacterReference := c == '#' && strings.HasSuffix(r.text[:i], "&") // HTML has &#43; for a plus sign
		if isAlphanumeric(c) || isCharacterReference {
			continue
		}
		if hasByte(delimiters, c) || !r.isURL && hasByte(" \t\r\n<", c) {
			return i
		}
		if !r.isInValue(i) && (hasByte(ownDelimiters, c) || endsLink(r.text[i:])) {
			return i
		}
	}
	return len(r.text)
}

// endsLink reports whether a template's text ends a link: with white space or a quote, the bar of Slack, an escape
// sequence of JSON, the label of Markdown or another link.
func endsLink(text string) bool {
	return hasByte(endsURL+`|\`, text[0]) || strings.HasPrefix(text, "](") || strings.HasPrefix(text, schemeEnd)
}

func hasByte(set string, c byte) bool { return strings.IndexByte(set, c) >= 0 }

func isAlphanumeric(c byte) bool {
	return 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9'
}
