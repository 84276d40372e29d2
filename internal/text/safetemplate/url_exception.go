package safetemplate

import (
	"strings"

	"github.com/notifier/notifier/internal/text/lazyregexp"
)

// currentURLPart reads a template from left to right, as if both branches of each block were printed. Many working links
// depend on its result, so the exceptions in this file correct it only for values that would break or redirect a link.

// urlException is a position at which some values are not encoded as their urlPart prescribes.
type urlException string

const (
	noException urlException = ""
	// afterHost ends a web link's host, as in https://shop.example{{.path}}. A value that starts with a slash is the path.
	afterHost urlException = "after host"
	// beforeDomain is a subdomain, as in https://{{with .team}}{{.}}{{end}}.shop.example. A value cannot end the host.
	beforeDomain urlException = "before domain"
	// elseLink is the alternative to a link, as in {{if .n}}https://shop.example/{{.n}}{{else}}{{.link}}{{end}}. A value
	// can be a link of its own.
	elseLink urlException = "else link"
	// elseText is like elseLink, but in prose, where a value that is not a link is plain text.
	elseText urlException = "else text"
)

// These match a word that ends within the host of its first URL.
var (
	openHost = lazyregexp.New(`^[^/?#]*://[^/?#]*$`)
	// openWebHost omits the schemes of apps, whose hosts can contain an encoded slash.
	openWebHost = lazyregexp.New(`(?i)^[^/?#]*\bhttps?://[^/?#]+$`)
)

// currentException returns the exception for the next value, which is in the given part of a URL.
func (s *textContext) currentException(form Form, part urlPart, next followingText) urlException {
	word := s.branchWord
	if next.isDomain(strings.HasSuffix(word, "://")) {
		if openHost.MatchString(word) {
			return beforeDomain
		}
		return noException
	}
	if part == notInURL || next.mayBeDomain {
		return noException
	}
	if openWebHost.MatchString(word) && part != inPath && !next.extendsHost {
		return afterHost
	}
	if strings.ContainsAny(word, "./?#=&"+valueMark) || beginsURL.MatchString(word) {
		return noException
	}
	// The value is in a URL only because an earlier branch ends with one.
	inHTMLTag := form == HTML && s.inTag
	mayFollowScheme := strings.Contains(word, ":")
	if form == URL || inHTMLTag || s.afterBracket || mayFollowScheme {
		return elseLink
	}
	return elseText
}

// These match values.
var (
	// subdomain allows credentials and international names, because neither can end a host.
	subdomain = lazyregexp.New(`^(?:[\w.~%:+=-]*@)?[\pL\pM\pN_.~%-]*$`)
	// wholeLink matches a value that starts with a scheme, a path, a host and a path, or a word with a query.
	wholeLink = lazyregexp.New(`^(?:` + beginsURL.String() + `|\.{0,2}/|[^\s/]+\.[^\s/]+/|\S+\?[\w.~-]+=)`)
	// unusualQuery matches a link whose query starts with a list, as in "?ids[]=1", or ends with = before a route.
	unusualQuery = lazyregexp.New(`^[^?#]*\?(?:[\w.~-]+(?:\[|%5[Bb])\S*=|[^#]*=#!?/)`)
	// withFragment splits a link before an anchor, a route or parameters. It does not match the # in "/orders/#1001",
	// "/scan#a.pdf" or "?color=#fff".
	withFragment = lazyregexp.New(`^([^#]*[^#\s=])(#[A-Za-z!/][^\s.#]*|#[^\s&]\S*=\S*)$`)
)

// urlEncoding determines how an action's output is percent-encoded. The zero value encodes nothing.
type urlEncoding struct {
	part      urlPart
	exception urlException
}

func (e urlEncoding) encode(s string) string {
	switch e.exception {
	case noException:
	case afterHost:
		if strings.HasPrefix(s, "/") {
			return percentEncode(s, unescapedIn[inPath]+"?#")
		}
	case beforeDomain:
		if !subdomain.MatchString(s) {
			return encodeURLPart(inHost, s)
		}
	case elseLink, elseText:
		if wholeLink.MatchString(s) {
			return encodeWholeLink(e.part, s)
		}
		if e.exception == elseText {
			return s
		}
	}
	if e.part == notInURL {
		return s
	}
	return encodeURLPart(e.part, s)
}

// encodeWholeLink encodes a link that is the alternative to one that ends in the given part.
func encodeWholeLink(part urlPart, link string) string {
	keepStructure := unescapedIn[inPath] + "?#[]%"
	keptSlashes := part == inPath || part == asQuery
	if !keptSlashes || unusualQuery.MatchString(link) {
		return percentEncode(link, keepStructure)
	}
	// Encoding for a path leaves most links intact, and templates rely on it for file names that contain #, ? or %.
	if m := withFragment.FindStringSubmatch(link); m != nil {
		return encodeURLPart(inPath, m[1]) + percentEncode(m[2], keepStructure)
	}
	return encodeURLPart(inPath, link)
}
