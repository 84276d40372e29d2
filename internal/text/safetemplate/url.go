package safetemplate

import (
	"bytes"
	"fmt"
	"net/url"
	"strings"
	"text/template/parse"

	"github.com/notifier/notifier/internal/text/lazyregexp"
)

// Values within a URL are percent-encoded, so that an & cannot add a query parameter and a #
// cannot end the path. The preceding text determines which part of the URL a value is in. A value
// at the start is a URL itself, or its scheme and host, and is not encoded.
//
// A value can also be a path with several segments and a query, a whole query,
// or text that the caller has already encoded.

// Template functions for URLs. queryFunc and rawFunc turn off automatic encoding.
const (
	queryFunc = "urlquery"
	rawFunc   = "rawurl"
	// slackFunc turns it off only in the label of a Slack link.
	slackFunc = "slackescape"
	// partFunc is appended by the walker to each action within a URL.
	partFunc = "_url"
)

// beginsURL matches the start of a URL in text. Of the schemes without a host, it matches only
// those that are common in messages.
var beginsURL = lazyregexp.New(`(?i)[a-z][a-z0-9+.-]*://|\b(?:mailto|sms|tel):`)

// valueMark stands for an action's output in scanned text.
const valueMark = "\x00"

// Output starts a URL if it is followed by a parameter, as in ?name= or #name=, or by the route of a single-page app.
var (
	valueWithQuery = lazyregexp.New(valueMark + `.*[?#](?:.*&)?[A-Za-z0-9_.~-]+=|` + valueMark + `.*#!?/.*\?`)
	valueWithRoute = lazyregexp.New(valueMark + `.*#!?/`)
)

// endsURL lists the characters that end a URL in text.
const endsURL = " \t\r\n\"'`<>"

// textContext summarizes the template text that precedes an action.
type textContext struct {
	// word is the text since the last character of endsURL, with valueMark for each action.
	word string
	// branchWord is like word, but within an else branch it omits the block's first branch.
	branchWord string
	// afterBracket is true if word directly follows a <.
	afterBracket bool
	// inTag is true inside an HTML tag.
	inTag bool
}

func (s *textContext) addText(text []byte) {
	if i := bytes.LastIndexAny(text, endsURL); i >= 0 {
		s.word = string(text[i+1:])
		s.branchWord = s.word
		s.afterBracket = text[i] == '<'
	} else {
		s.word += string(text)
		s.branchWord += string(text)
	}
	if open, shut := bytes.LastIndexByte(text, '<'), bytes.LastIndexByte(text, '>'); open != shut {
		s.inTag = open > shut
	}
}

// urlPart is the part of a URL in which a value is printed.
type urlPart string

const (
	notInURL urlPart = ""
	inHost   urlPart = "host"
	inPath   urlPart = "path"
	inQuery  urlPart = "query" // a parameter's value, or the fragment
	asQuery  urlPart = "all"   // the position of a parameter's name, so the value supplies whole parameters
)

// currentURLPart returns the part of a URL that the next value is in. next is the text after the
// value.
func (s *textContext) currentURLPart(form Form, next []byte) urlPart {
	word := s.word
	inHTMLTag := form == HTML && s.inTag
	if form != URL {
		at := beginsURL.FindStringIndex(word)
		if at == nil {
			at = valueWithQuery.FindStringIndex(word)
		}
		if at == nil {
			if valueWithRoute.MatchString(word) && !inHTMLTag {
				return inPath
			}
			return notInURL
		}
		word = word[at[0]:]
	}
	_, rest, hasHost := strings.Cut(word, "://")
	if !hasHost {
		rest = word
	}
	behind := strings.LastIndexAny(rest, "?#")
	switch {
	case !strings.ContainsAny(rest, "/?#"):
		// Encode a value that is part of a host name, but not one that is the whole host.
		if hasHost && (rest != "" || continuesHost.Match(next)) {
			return inHost
		}
		return notInURL
	case behind < 0:
		return inPath
	case inHTMLTag:
		return notInURL // html/template already encodes queries
	case rest[behind] == '?' && strings.HasSuffix(rest, "?") || strings.HasSuffix(rest, "&"):
		return asQuery
	default:
		return inQuery
	}
}

var continuesHost = lazyregexp.New(`^[A-Za-z0-9.:-]`)

// encodeIfInURL records the encoding of an action, and makes the action apply it. next is the text that directly follows
// the action in its block.
func (w *walker) encodeIfInURL(n *parse.ActionNode, next []byte, following followingText) {
	if len(n.Pipe.Decl) > 0 {
		return
	}
	var e urlEncoding
	if w.form != JSON && !w.skipsURLEncoding(n.Pipe) {
		e.part = w.context.currentURLPart(w.form, next)
		e.exception = w.context.currentException(w.form, e.part, following)
	}
	if e != (urlEncoding{}) {
		encode := newCommand(partFunc, string(e.part), n.Pos)
		encode.Args = append(encode.Args, newString(string(e.exception), n.Pos))
		n.Pipe.Cmds = append(n.Pipe.Cmds, encode)
	}
	w.encodings = append(w.encodings, e)
	w.context.addText([]byte(valueMark))
}

// skipsURLEncoding reports whether a pipeline's last function turns off automatic encoding.
func (w *walker) skipsURLEncoding(p *parse.PipeNode) bool {
	switch lastFunction(p) {
	case queryFunc, rawFunc:
		return true
	case slackFunc:
		// The label in Slack's <URL|label> is text. The bar alone does not end the URL, because an unescaped value
		// could then add a mention or a query parameter.
		return w.form == Text && w.context.afterBracket && strings.Contains(w.context.word, "|")
	default:
		return false
	}
}

// lastFunction returns the name of the function that ends a pipeline, or "".
func lastFunction(p *parse.PipeNode) string {
	last := p.Cmds[len(p.Cmds)-1]
	if len(p.Cmds) > 1 && functionName(last) == printFunc { // skip the command that the walker appended
		last = p.Cmds[len(p.Cmds)-2]
	}
	return functionName(last)
}

// functionName returns the name of the function that c calls, or "".
func functionName(c *parse.CommandNode) string {
	if f, ok := c.Args[0].(*parse.IdentifierNode); ok {
		return f.Ident
	}
	return ""
}

// encodeURLPart percent-encodes the characters that are reserved in the given part. Existing
// escapes such as %C3%BC are kept.
func encodeURLPart(at urlPart, s string) string {
	path, query := s, ""
	if begins := ownQuery.FindStringIndex(s); begins != nil && at == inPath {
		path, query = s[:begins[0]], s[begins[0]:]
	}
	return percentEncode(path, unescapedIn[at]) + percentEncode(query, unescapedIn[asQuery]+"?")
}

// ownQuery matches the start of a query within a path value.
var ownQuery = lazyregexp.New(`\?[A-Za-z0-9_.~-]+=`)

// unescapedIn lists the punctuation that each part allows, besides the unreserved characters.
var unescapedIn = map[urlPart]string{inHost: "", inPath: "/:@!$&'()*+,;=", inQuery: "", asQuery: "/:@!$&'()*+,;="}

func percentEncode(s, stays string) string {
	var b strings.Builder
	for i := range len(s) {
		c := s[i]
		switch {
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9', strings.IndexByte("-._~"+stays, c) >= 0, c == '%' && hasEscapePrefix(s[i:]):
			b.WriteByte(c)
		default:
			fmt.Fprintf(&b, "%%%02X", c)
		}
	}
	return b.String()
}

// hasEscapePrefix reports whether s starts with the percent-encoding of a character that needs encoding.
func hasEscapePrefix(s string) bool {
	c, err := url.PathUnescape(s[:min(3, len(s))])
	return err == nil && len(c) == 1 && url.QueryEscape(c) != c
}

func identity(s string) string { return s }
