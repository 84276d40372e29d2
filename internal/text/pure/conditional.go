package pure

import (
	htmltemplate "html/template"
	"regexp"
	"slices"
	"strings"
	"text/template/parse"
)

// html/template strips comments, including Outlook's conditional comments:
//
//	<!--[if mso]> hidden from other clients <![endif]-->
//	<!--[if !mso]><!-- --> revealed to other clients <!--<![endif]-->
//	<![if !mso]> revealed to other clients <![endif]>
//
// To preserve them, each opening and closing marker becomes an action that prints
// it verbatim. The content between markers is escaped like any other HTML.

const (
	openPattern  = `<!(?:--)?\[if\b[^\]]*\]\s*>`
	closePattern = `<!\[endif\]\s*-*>`
	emptyPattern = `<!\s*---?>`
)

var (
	htmlToken   = regexp.MustCompile(`(?is)` + openPattern + `|` + closePattern + `|` + emptyPattern + `|<!--.*?-->|<style[\s>].*?</style|<script[\s>].*?</script`)
	openMarker  = regexp.MustCompile(`^` + openPattern)
	closeMarker = regexp.MustCompile(`^(?:<!--\s*)?` + closePattern)
	emptyMarker = regexp.MustCompile(`^` + emptyPattern)
	// looseClose matches a comment that acts as a closing marker if a block is open.
	looseClose = regexp.MustCompile(`^[^\[]*\[endif\][\s-]*>$`)
	// inertOpen matches Word's <!--[if !supportLists]-->, an ordinary comment.
	inertOpen = regexp.MustCompile(`^<!--\[if\b[^\]]*\]-->`)
	// misplaced matches conditional comment markers inside a style or script element.
	misplaced = regexp.MustCompile(`(?i)<!--\[if [^\]]*\]>|<!\[endif\]-->`)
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

// findMarkers returns the conditional comment markers in page, in order.
func findMarkers(page string) []span {
	var markers []span
	var open []*conditional
	for _, m := range htmlToken.FindAllStringIndex(page, -1) {
		at, token := span{m[0], m[1]}, strings.ToLower(page[m[0]:m[1]])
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
	starts := make(map[parse.Node]int, len(w.texts))
	for _, t := range w.texts {
		starts[t] = page.Len()
		page.Write(t.Text)
		page.WriteString(valueMark)
	}
	markers := findMarkers(page.String())
	for _, l := range w.lists {
		var nodes []parse.Node
		for _, n := range l.Nodes {
			if start, isText := starts[n]; isText {
				nodes = append(nodes, w.splitAtMarkers(n.(*parse.TextNode), start, markers)...)
			} else {
				nodes = append(nodes, n)
			}
		}
		l.Nodes = nodes
	}
}

// splitAtMarkers splits t, which begins at offset start of the scanned page, into
// text nodes and marker actions.
func (w *walker) splitAtMarkers(t *parse.TextNode, start int, markers []span) []parse.Node {
	var nodes []parse.Node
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
		w.prints = append(w.prints, printAction{action, marker, false})
		nodes = append(nodes, textUpTo(from), action)
		done = to
	}
	return append(nodes, textUpTo(len(t.Text)))
}

func printMarker(s string) htmltemplate.HTML { return htmltemplate.HTML(s) }
