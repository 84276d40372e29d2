package safetemplate

import (
	htmltemplate "html/template"
	"slices"
	"strings"
	"text/template/parse"
	"unicode/utf8"

	"github.com/notifier/notifier/internal/text/lazyregexp"
)

// html/template strips comments, including Outlook's conditional comments:
//
//	<!--[if mso]> hidden from other clients <![endif]-->
//	<!--[if !mso]><!-- --> revealed to other clients <!--<![endif]-->
//	<![if !mso]> revealed to other clients <![endif]>
//
// To preserve them, each opening and closing marker becomes an action that prints
// it verbatim. The content between markers is escaped like any other HTML. After
// escaping, inlineMarkers turns the actions back into text.

const (
	openPattern  = `<!(?:--)?\[if\b[^\]]*\]\s*>`
	closePattern = `<!\[endif\]\s*-*>`
	emptyPattern = `<!\s*---?>`
)

var (
	htmlToken   = lazyregexp.New(`(?is)` + openPattern + `|` + closePattern + `|` + emptyPattern + `|<!--.*?-->|<style[\s>].*?</style|<script[\s>].*?</script`)
	openMarker  = lazyregexp.New(`^` + openPattern)
	closeMarker = lazyregexp.New(`^(?:<!--\s*)?` + closePattern)
	emptyMarker = lazyregexp.New(`^` + emptyPattern)
	// looseClose matches a comment that acts as a closing marker if a block is open.
	looseClose = lazyregexp.New(`^[^\[]*\[endif\][\s-]*>$`)
	// inertOpen matches Word's <!--[if !supportLists]-->, an ordinary comment.
	inertOpen = lazyregexp.New(`^<!--\[if\b[^\]]*\]-->`)
	// misplaced matches conditional comment markers inside a style or script element.
	misplaced = lazyregexp.New(`(?i)<!--\[if [^\]]*\]>|<!\[endif\]-->`)
)

// span is a range of byte offsets.
type span struct{ from, to int }

// conditional is a block whose closing marker has not been seen yet.
type conditional struct {
	contentStart   int
	inert, negated bool
	// comment is the HTML comment directly after the opening marker. It must be kept if the block turns out to be
	// meant for clients other than Outlook, because it makes the block visible to them.
	comment *span
}

// usualMarkers lists the markers that email frameworks generate. Each is a whole htmlToken.
var usualMarkers = [...]string{"<!--[if mso]>", "<!--[if mso | IE]>", "<!--[if !mso]>", "<![endif]-->"}

// findHTMLTokens returns the matches of htmlToken in page. It recognizes usualMarkers without the pattern, which would
// take as long as parsing and escaping the template.
func findHTMLTokens(page string) (tokens []span) {
	for at := 0; ; {
		i := strings.IndexByte(page[at:], '<')
		if i < 0 {
			return tokens
		}
		at += i
		rest := page[at:]
		if !mayStartToken(rest) {
			at++
			continue
		}
		var m []int
		if j := slices.IndexFunc(usualMarkers[:], func(marker string) bool { return strings.HasPrefix(rest, marker) }); j >= 0 {
			m = []int{0, len(usualMarkers[j])}
		} else if m = htmlToken.FindStringIndex(rest); m == nil {
			return tokens
		}
		tokens = append(tokens, span{at + m[0], at + m[1]})
		at += m[1]
	}
}

// mayStartToken rules out most tags, which text starts with. The pattern also folds the long s (U+017F) to s.
func mayStartToken(text string) bool {
	return len(text) > 1 && (hasByte("!sS", text[1]) || text[1] >= utf8.RuneSelf)
}

// findMarkers returns the conditional comment markers in page, in order.
func findMarkers(page string) []span {
	var markers []span
	var open []*conditional
	for _, at := range findHTMLTokens(page) {
		token := strings.ToLower(page[at.from:at.to])
		var block *conditional
		if len(open) > 0 {
			block = open[len(open)-1]
		}
		switch {
		case !strings.HasPrefix(token, "<!"): // a style or script element
			for _, m := range misplaced.FindAllStringIndex(page[at.from:at.to], -1) {
				markers = append(markers, span{at.from + m[0], at.from + m[1]})
			}
		case openMarker.MatchString(token):
			markers = append(markers, at)
			open = append(open, &conditional{contentStart: at.to, negated: strings.Contains(token[2:], "!")})
		case inertOpen.MatchString(token):
			open = append(open, &conditional{inert: true})
		case emptyMarker.MatchString(token), block == nil && closeMarker.MatchString(token):
			markers = append(markers, at)
		case block == nil: // an ordinary comment
		case looseClose.MatchString(token):
			open = open[:len(open)-1]
			if !block.inert || closeMarker.MatchString(token) {
				markers = append(markers, at)
			}
			if block.comment != nil && strings.HasPrefix(token, "<!--") {
				markers = append(markers, *block.comment)
			}
		case block.inert || strings.Trim(page[block.contentStart:at.from], " \t\r\n"+valueMark) != "":
			// An ordinary comment in the block's content.
		case block.negated && strings.Trim(token, "<!-> \t\r\n") == "":
			markers = append(markers, at) // reveals the block, however it is closed
		default:
			block.comment = &at
		}
	}
	slices.SortFunc(markers, func(a, b span) int { return a.from - b.from })
	return markers
}

// keepConditionals replaces each marker with an action that prints it. It scans
// all text nodes as one string, because a comment or marker can contain actions.
func (w *walker) keepConditionals() {
	var page strings.Builder
	page.Grow(len(w.text) + len(w.texts))
	starts := make(map[parse.Node]int, len(w.texts))
	for _, t := range w.texts {
		starts[t] = page.Len()
		page.Write(t.Text)
		page.WriteString(valueMark)
	}
	markers := findMarkers(page.String())
	for _, l := range w.lists {
		nodes := make([]parse.Node, 0, len(l.Nodes))
		for _, n := range l.Nodes {
			if start, isText := starts[n]; isText {
				nodes = splitAtMarkers(nodes, n.(*parse.TextNode), start, markers)
			} else {
				nodes = append(nodes, n)
			}
		}
		l.Nodes = nodes
	}
}

// splitAtMarkers splits t, which begins at offset start of the scanned page, into
// text nodes and marker actions, and appends them to nodes.
func splitAtMarkers(nodes []parse.Node, t *parse.TextNode, start int, markers []span) []parse.Node {
	done := 0
	textUpTo := func(to int) *parse.TextNode {
		return &parse.TextNode{NodeType: parse.NodeText, Pos: t.Pos + parse.Pos(done), Text: t.Text[done:to]}
	}
	for _, m := range markers {
		from, to := max(m.from-start, 0), min(m.to-start, len(t.Text))
		if from >= to {
			continue
		}
		marker, at := string(t.Text[from:to]), t.Pos+parse.Pos(from)
		action := &parse.ActionNode{NodeType: parse.NodeAction, Pos: at, Pipe: newPipeline(newCommand(markFunc, marker, at))}
		nodes = append(nodes, textUpTo(from), action)
		done = to
	}
	return append(nodes, textUpTo(len(t.Text)))
}

func printMarker(s string) htmltemplate.HTML { return htmltemplate.HTML(s) }

// inlineMarkers turns the markers' actions back into text. html/template must already have escaped the tree. An action
// costs several calls through reflection in every rendering, and a layout from MJML has a hundred markers.
func (w *walker) inlineMarkers() {
	for _, l := range w.lists {
		for i, n := range l.Nodes {
			marker, isMarker := asMarker(n)
			switch {
			case isMarker && printsLikeText(marker):
				l.Nodes[i] = &parse.TextNode{NodeType: parse.NodeText, Pos: marker.Pos, Text: []byte(marker.source)}
			case isMarker:
				w.prints = append(w.prints, marker)
			}
		}
	}
}

// asMarker returns n if splitAtMarkers has created it.
func asMarker(n parse.Node) (_ printAction, ok bool) {
	action, ok := n.(*parse.ActionNode)
	if !ok || functionName(action.Pipe.Cmds[0]) != markFunc {
		return printAction{}, false
	}
	return printAction{ActionNode: action, source: action.Pipe.Cmds[0].Args[1].(*parse.StringNode).Text}, true
}

// printsLikeText reports whether text can replace an escaped marker's action without changing any result.
func printsLikeText(marker printAction) bool {
	// Within a tag, script or style, html/template uses another escaper, which changes the marker.
	if c := marker.Pipe.Cmds; len(c) != 2 || functionName(c[1]) != "_html_template_htmlescaper" {
		return false
	}
	// checkLinks and checkSafeValue treat an action's output differently from text.
	mayJoinLink := !strings.HasPrefix(marker.source, "<") || strings.Contains(marker.source, schemeEnd)
	return !mayJoinLink && !strings.Contains(marker.source, unsafePlaceholder)
}
