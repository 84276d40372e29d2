package dashboard

import (
	"regexp"
	"strings"

	"golang.org/x/net/html"
)

// A URL in a stored message can sign its reader in as the recipient, so the dashboard shows only its host.

const urlMask = "***"

// urlPattern matches a URL with a scheme, a URL without one as in an SMS, or the query of a relative URL. Its groups
// capture the parts to hide.
var urlPattern = regexp.MustCompile(
	`://(?:([^\s"<>/?#]+)@)?[^\s"<>/?#]*(?:[/?#]([^\s"<>]+))?` +
		`|[\pL\d]\.\pL{2,}(?::\d+)?[/?#]([^\s"<>]+)` +
		`|[?#]([\w.-]+=[^\s"<>]+)`)

// maskedText is a text, and which of its bytes are hidden.
type maskedText struct {
	text   string
	hidden []bool
}

func newMaskedText(text string) maskedText {
	m := maskedText{text, make([]bool, len(text))}
	for _, match := range urlPattern.FindAllStringSubmatchIndex(text, -1) {
		for group := 2; group < len(match); group += 2 {
			for i := match[group]; i < match[group+1]; i++ {
				m.hidden[i] = true
			}
		}
	}
	return m
}

// slice returns the text between two offsets, with a mask where each hidden part begins.
func (m maskedText) slice(start, end int) string {
	var out strings.Builder
	for i := start; i < end; i++ {
		if !m.hidden[i] {
			out.WriteByte(m.text[i])
		} else if i == 0 || !m.hidden[i-1] {
			out.WriteString(urlMask)
		}
	}
	return out.String()
}

// maskURLs hides the credentials of each URL in text, and everything after its host.
func maskURLs(text string) string { return newMaskedText(text).slice(0, len(text)) }

// inlineElements can appear in the middle of a printed URL.
var inlineElements = map[string]bool{
	"b": true, "code": true, "em": true, "font": true, "i": true, "small": true, "span": true, "strong": true, "u": true, "wbr": true,
}

// remoteCSSURL matches a reference to a remote file in a style, which the preview cannot load anyway.
var remoteCSSURL = regexp.MustCompile(`(?i)url\(\s*["']?(?:https?:)?//[^)]*\)`)

// maskHTMLURLs is like maskURLs for the text and attributes of a page. It removes comments, in which Outlook's buttons
// repeat their links.
func maskHTMLURLs(page string) string {
	// Markup can split a URL. React, for example, puts a comment before each variable. So URLs are found in the whole text.
	type piece struct {
		markup     string
		start, end int // offsets in text
	}
	var pieces []piece
	var text strings.Builder
	inStyle := false
	for tokens := html.NewTokenizer(strings.NewReader(page)); tokens.Next() != html.ErrorToken; {
		switch t := tokens.Token(); {
		case t.Type == html.CommentToken:
		case t.Type == html.DoctypeToken:
			pieces = append(pieces, piece{markup: string(tokens.Raw())})
		case t.Type == html.TextToken && inStyle:
			pieces = append(pieces, piece{markup: remoteCSSURL.ReplaceAllString(t.Data, "none")})
		case t.Type == html.TextToken:
			pieces = append(pieces, piece{start: text.Len(), end: text.Len() + len(t.Data)})
			text.WriteString(t.Data)
		default:
			inStyle = t.Data == "style" && t.Type != html.EndTagToken
			if !inlineElements[t.Data] {
				text.WriteByte('\n')
			}
			maskAttributes(t.Attr)
			pieces = append(pieces, piece{markup: t.String()})
		}
	}
	masked := newMaskedText(text.String())
	var out strings.Builder
	for _, p := range pieces {
		out.WriteString(p.markup)
		out.WriteString(html.EscapeString(masked.slice(p.start, p.end)))
	}
	return out.String()
}

func maskAttributes(attributes []html.Attribute) {
	for i, a := range attributes {
		switch {
		case a.Key == "style":
			attributes[i].Val = remoteCSSURL.ReplaceAllString(a.Val, "none")
		case !strings.HasPrefix(a.Val, "data:image/"):
			attributes[i].Val = maskURLs(a.Val)
		}
	}
}
