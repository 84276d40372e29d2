package safetemplate

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"text/template/parse"
)

// The functions that the walker appends to printing actions. Templates cannot call them, because
// they are not in Functions.
const (
	printFunc = "_print"
	jsonFunc  = "_json"
	nullFunc  = "_null" // like jsonFunc, but prints a missing value as null
	markFunc  = "_mark" // see keepConditionals
	safeFunc  = "_kept" // see failOnUnsafeValues
)

// walker validates and instruments a parsed template in one pass. It rejects impure constructs,
// records variable references, and adds checks to loops and printing actions.
type walker struct {
	text     string
	form     Form
	prints   []printAction
	uses     []Use
	newlines []int
	// commands, functions, lists and texts hold every node of those types, in source order.
	commands  []*parse.CommandNode
	functions []*parse.IdentifierNode
	lists     []*parse.ListNode
	texts     []*parse.TextNode
	// context describes the text before the next action. encodings holds the URL encoding of each
	// printing action.
	context   textContext
	encodings []urlEncoding
	// formats is true if the template calls a formatting function.
	formats bool
	err     *Error
}

func (w *walker) lineOf(n parse.Node) int { return lineAt(w.text, n.Position()) }

func lineAt(text string, at parse.Pos) int {
	return 1 + strings.Count(text[:min(int(at), len(text))], "\n")
}

func (w *walker) rejectNode(n parse.Node, format string, args ...any) {
	if w.err == nil {
		w.err = &Error{Line: w.lineOf(n), Message: fmt.Sprintf(format, args...)}
	}
}

// walkList walks the nodes of l. root is true if dot is the top-level data. after is the text that follows l.
func (w *walker) walkList(l *parse.ListNode, root bool, after followingText) {
	if l == nil {
		return
	}
	w.lists = append(w.lists, l)
	if w.form == HTML {
		keepPlaceholderLinks(l.Nodes)
	}
	following := followingTexts(l, after)
	for i, n := range l.Nodes {
		switch n := n.(type) {
		case *parse.TextNode:
			w.texts = append(w.texts, n)
			w.context.addText(n.Text)
			if bytes.ContainsAny(n.Text, "\n\r") {
				w.newlines = append(w.newlines, w.lineOf(n))
			}
		case *parse.ActionNode:
			source := n.Pipe.String() // before walkPipe rewrites it
			w.walkPipe(n.Pipe, root)
			w.addPrintCheck(n, source)
			w.encodeIfInURL(n, textAt(l.Nodes, i+1), following[i])
		case *parse.IfNode:
			w.walkBranch(&n.BranchNode, root, root, following[i])
		case *parse.WithNode:
			w.walkBranch(&n.BranchNode, root, false, following[i])
		case *parse.RangeNode:
			w.walkBranch(&n.BranchNode, root, false, following[i].prependIteration(n)) // another iteration may follow
			// Write empty text in each iteration, so that limitedWriter counts it.
			n.List.Nodes = append([]parse.Node{&parse.TextNode{NodeType: parse.NodeText, Pos: n.Pos}}, n.List.Nodes...)
		case *parse.BreakNode, *parse.ContinueNode, *parse.CommentNode:
		default:
			w.rejectNode(n, `%s is not supported; write the content inline, or use {{include "FILE"}} in a message template`, n)
		}
	}
}

// textAt returns the text of nodes[i], or nil if that is not a text node.
func textAt(nodes []parse.Node, i int) []byte {
	if i < len(nodes) {
		if t, ok := nodes[i].(*parse.TextNode); ok {
			return t.Text
		}
	}
	return nil
}

func (w *walker) walkBranch(b *parse.BranchNode, root, inside bool, after followingText) {
	w.walkPipe(b.Pipe, root)
	before := w.context.branchWord
	w.walkList(b.List, inside, after)
	w.context.branchWord = before
	w.walkList(b.ElseList, root, after)
	w.context.branchWord = w.context.word // either branch may have been printed
}

// addPrintCheck appends printFunc, jsonFunc or nullFunc to an action that prints.
func (w *walker) addPrintCheck(n *parse.ActionNode, source string) {
	if len(n.Pipe.Decl) > 0 {
		return
	}
	f := printFunc
	if w.form == JSON {
		f = jsonFunc
		if defaultsToNil(n.Pipe) {
			f = nullFunc
		}
	}
	n.Pipe.Cmds = append(n.Pipe.Cmds, newCommand(f, source, n.Pos))
	w.prints = append(w.prints, printAction{n, source, lastFunction(n.Pipe) == rawFunc})
}

// defaultsToNil reports whether a pipeline ends in "default nil".
func defaultsToNil(p *parse.PipeNode) bool {
	last := p.Cmds[len(p.Cmds)-1]
	if inner, ok := last.Args[0].(*parse.PipeNode); ok {
		return defaultsToNil(inner)
	}
	return functionName(last) == "default" && len(last.Args) > 1 && last.Args[1].Type() == parse.NodeNil
}

func newCommand(function, s string, at parse.Pos) *parse.CommandNode {
	return &parse.CommandNode{NodeType: parse.NodeCommand, Pos: at, Args: []parse.Node{
		parse.NewIdentifier(function).SetPos(at),
		newString(s, at),
	}}
}

func newString(s string, at parse.Pos) *parse.StringNode {
	return &parse.StringNode{NodeType: parse.NodeString, Pos: at, Quoted: strconv.Quote(s), Text: s}
}

func (w *walker) walkPipe(p *parse.PipeNode, root bool) {
	if p == nil {
		return
	}
	for stage, c := range p.Cmds {
		for i, a := range c.Args {
			w.walkArg(a, root)
			c.Args[i] = makeFieldsOptional(a)
		}
		w.commands = append(w.commands, c)
		w.bindFormat(c, stage > 0)
	}
}

func (w *walker) walkArg(n parse.Node, root bool) {
	switch n := n.(type) {
	case *parse.FieldNode:
		if root {
			w.recordUse(n, n.Ident[0])
		}
	case *parse.VariableNode:
		switch {
		case n.Ident[0] != "$":
		case len(n.Ident) == 1:
			w.rejectNode(n, "cannot use $ by itself; reference a variable, such as $.order_id")
		default:
			w.recordUse(n, n.Ident[1])
		}
	case *parse.DotNode:
		if root {
			w.rejectNode(n, "cannot use {{.}} outside range or with; reference a variable, such as .order_id")
		}
	case *parse.IdentifierNode:
		w.functions = append(w.functions, n)
		if !isAllowedFunction(n.Ident) {
			w.rejectNode(n, "%s", unknownFunctionMessage(n.Ident))
		}
	case *parse.ChainNode:
		w.walkArg(n.Node, root)
	case *parse.PipeNode:
		w.walkPipe(n, root)
	}
}

func (w *walker) recordUse(n parse.Node, name string) {
	w.uses = append(w.uses, Use{Name: name, Line: w.lineOf(n)})
}

// isSingleAction reports whether a template is one printing action and no text.
func isSingleAction(l *parse.ListNode) bool {
	if len(l.Nodes) != 1 {
		return false
	}
	a, ok := l.Nodes[0].(*parse.ActionNode)
	return ok && len(a.Pipe.Decl) == 0
}
