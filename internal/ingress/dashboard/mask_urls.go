package dashboard

import (
	"encoding/json"
	"strconv"
	"strings"

	"golang.org/x/net/html"

	"github.com/notifier/notifier/internal/text/lazyregexp"
)

// A URL in a stored message can sign its reader in as the recipient, so the dashboard shows only its host.

const urlMask = "***"

const (
	// urlEnd lists the characters that end a URL. Chinese and Japanese have no spaces, so it includes their punctuation.
	urlEnd = `\s"<>\x{3000}-\x{3002}\x{3008}-\x{3011}！（），：；？`
	// urlRest captures what follows a host. Words in those languages can follow a URL directly, but can also be part of
	// it. So they end it only after its last delimiter, and only if other characters come first.
	urlRest = `((?:[^` + urlEnd + `]*[/?#&=%+._~-])?(?:[^` + urlEnd + `\p{Han}\p{Hiragana}\p{Katakana}]+|[^` + urlEnd + `]*))`
)

// urlPattern matches a URL with a scheme, a URL without one as in an SMS, or the query of a relative URL. Its groups
// capture the parts to hide.
var urlPattern = lazyregexp.New(
	`://(?:([^/?#` + urlEnd + `]+)@)?[^/?#` + urlEnd + `]*(?:[/?#]` + urlRest + `)?` +
		`|[\pL\d]\.\pL{2,}(?::\d+)?[/?#]` + urlRest +
		`|[?#&]([\w.-]+=` + urlRest + `)`)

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

var jsonString = lazyregexp.New(`"(?:[^"\\]|\\.)*"`)

// maskJSONURLs is like maskURLs for a JSON document, in which an escape such as \n can end a URL.
func maskJSONURLs(document string) string {
	if !json.Valid([]byte(document)) {
		return maskURLs(document)
	}
	return jsonString.ReplaceAllStringFunc(document, func(quoted string) string {
		var text string
		_ = json.Unmarshal([]byte(quoted), &text) // the document is valid
		if masked := maskURLs(text); masked != text {
			return strconv.Quote(masked)
		}
		return quoted
	})
}

// inlineElements can appear in the middle of a printed URL.
var inlineElements = map[string]bool{
	"b": true, "code": true, "em": true, "font": true, "i": true, "small": true, "span": true, "strong": true, "u": true, "wbr": true,
}

// remoteCSSURL matches a reference to a remote file in a style, which the preview cannot load anyway.
var remoteCSSURL = lazyregexp.New(`(?i)url\(\s*["']?(?:https?:)?//[^)]*\)`)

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
