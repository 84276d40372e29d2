package pure

import (
	"fmt"
	"strings"
	"text/template/parse"
)

// The functions that the walker adds to every action that prints. Authors
// cannot call them: a name that begins with "_" is refused.
const (
	printFunc = "_print"
	jsonFunc  = "_json"
	markFunc  = "_mark" // see keepConditionals
	keptFunc  = "_kept" // see keep
)

// walker goes over a parsed template once. It refuses what is not pure, notes
// which variables of the data are read and where, makes every loop countable
// and every print checked.
type walker struct {
	text     string
	form     Form
	prints   []printing
	uses     []Use
	newlines []int
	// lists and texts hold every node of those types, in source order.
	lists []*parse.ListNode
	texts []*parse.TextNode
	// scene is what stands before the next action, and places has the place within a URL
	// of each that prints.
	scene  scene
	places []place
	// formats is true if the template calls a formatting function.
	formats bool
	err     *Error
}

func (w *walker) line(n parse.Node) int {
	at := min(int(n.Position()), len(w.text))
	return 1 + strings.Count(w.text[:at], "\n")
}

func (w *walker) refuse(n parse.Node, format string, args ...any) {
	if w.err == nil {
		w.err = &Error{Line: w.line(n), Message: fmt.Sprintf(format, args...)}
	}
}

// list walks a list; root says that the dot is the data itself.
func (w *walker) list(l *parse.ListNode, root bool) {
	if l == nil {
		return
	}
	w.lists = append(w.lists, l)
	for i, n := range l.Nodes {
		switch n := n.(type) {
		case *parse.TextNode:
			w.texts = append(w.texts, n)
			w.scene.text(string(n.Text))
			if strings.ContainsAny(string(n.Text), "\n\r") {
				w.newlines = append(w.newlines, w.line(n))
			}
		case *parse.ActionNode:
			source := n.Pipe.String() // before pipe rewrites it
			w.pipe(n.Pipe, root)
			w.check(n, source)
			w.place(n, textAt(l.Nodes, i+1))
		case *parse.IfNode:
			w.branch(&n.BranchNode, root, root)
		case *parse.WithNode:
			w.branch(&n.BranchNode, root, false)
		case *parse.RangeNode:
			w.branch(&n.BranchNode, root, false)
			// An empty text is written on every turn: the writer counts it.
			n.List.Nodes = append([]parse.Node{&parse.TextNode{NodeType: parse.NodeText, Pos: n.Pos}}, n.List.Nodes...)
		case *parse.BreakNode, *parse.ContinueNode, *parse.CommentNode:
		default:
			w.refuse(n, `%s is not supported; write the content inline, or use {{include "FILE"}} in a message template`, n)
		}
	}
}

// textAt is the i-th node if that is text.
func textAt(nodes []parse.Node, i int) string {
	if i < len(nodes) {
		if t, ok := nodes[i].(*parse.TextNode); ok {
			return string(t.Text)
		}
	}
	return ""
}

func (w *walker) branch(b *parse.BranchNode, root, inside bool) {
	w.pipe(b.Pipe, root)
	w.list(b.List, inside)
	w.list(b.ElseList, root)
}

// check appends the checked print to an action that prints.
func (w *walker) check(n *parse.ActionNode, source string) {
	if len(n.Pipe.Decl) > 0 {
		return
	}
	f := printFunc
	if w.form == JSON {
		f = jsonFunc
	}
	n.Pipe.Cmds = append(n.Pipe.Cmds, command(f, source, n.Pos))
	w.prints = append(w.prints, printing{n, source})
}

// command calls one of our functions with a string.
func command(function, s string, at parse.Pos) *parse.CommandNode {
	return &parse.CommandNode{NodeType: parse.NodeCommand, Pos: at, Args: []parse.Node{
		parse.NewIdentifier(function).SetPos(at),
		&parse.StringNode{NodeType: parse.NodeString, Pos: at, Quoted: fmt.Sprintf("%q", s), Text: s},
	}}
}

func (w *walker) pipe(p *parse.PipeNode, root bool) {
	if p == nil {
		return
	}
	for stage, c := range p.Cmds {
		for i, a := range c.Args {
			w.arg(a, root)
			c.Args[i] = optionalFields(a)
		}
		w.bindFormat(c, stage > 0)
	}
}

func (w *walker) arg(n parse.Node, root bool) {
	switch n := n.(type) {
	case *parse.FieldNode:
		if root {
			w.use(n, n.Ident[0])
		}
	case *parse.VariableNode:
		switch {
		case n.Ident[0] != "$":
		case len(n.Ident) == 1:
			w.refuse(n, "cannot use $ by itself; reference a variable, such as $.order_id")
		default:
			w.use(n, n.Ident[1])
		}
	case *parse.DotNode:
		if root {
			w.refuse(n, "cannot use {{.}} outside range or with; reference a variable, such as .order_id")
		}
	case *parse.IdentifierNode:
		if !allowed(n.Ident) {
			w.refuse(n, "%s", notAllowed(n.Ident))
		}
	case *parse.ChainNode:
		w.arg(n.Node, root)
	case *parse.PipeNode:
		w.pipe(n, root)
	}
}

func (w *walker) use(n parse.Node, name string) {
	w.uses = append(w.uses, Use{Name: name, Line: w.line(n)})
}

// singleAction reports whether a template is one printing action and no text.
func singleAction(l *parse.ListNode) bool {
	if len(l.Nodes) != 1 {
		return false
	}
	a, ok := l.Nodes[0].(*parse.ActionNode)
	return ok && len(a.Pipe.Decl) == 0
}
