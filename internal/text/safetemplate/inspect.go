package safetemplate

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"text/template/parse"
)

// Gap is a part of a template that sample data does not cover.
type Gap struct {
	// Line is the line in the template, counted from 1.
	Line int
	// Field is the name of a field that the template reads and no sample object has. It is empty for a branch that
	// no sample reaches.
	Field   string
	Message string
}

// Inspect compares the template with samples of its data. It returns the fields that are missing from the samples, in
// every branch, and the branches with actions that no sample executes. It ignores rendering errors, which leave the
// rest of the template unreached.
func (t *Template) Inspect(locale Locale, samples ...map[string]any) []Gap {
	in := &inspector{walker: walker{text: t.text, form: Text}, reached: map[string]bool{}}
	parsed, err := parseTree(t.text)
	if err != nil {
		return nil // Parse has accepted the text
	}
	var data sampleSet
	for _, s := range samples {
		data.values = append(data.values, s)
	}
	in.inspectList(parsed.Root, scope{".": data, "$": data}, "")
	if len(in.branches) == 0 {
		return in.gaps
	}

	in.walkList(parsed.Root, true, followingText{})
	for _, b := range in.branches {
		mark := &parse.ActionNode{NodeType: parse.NodeAction, Pos: b.list.Pos, Pipe: newPipeline(newCommand(reachFunc, b.id, b.list.Pos))}
		b.list.Nodes = slices.Insert(b.list.Nodes, 0, parse.Node(mark))
	}
	functions := in.calledFunctions()
	functions[reachFunc] = func(id string) string { in.reached[id] = true; return "" }
	execute, err := newExecutor(parsed, functions)
	if err != nil {
		return in.gaps
	}
	traced := &Template{execute: execute, names: t.names, formats: t.formats}
	traced.lastSize.Store(t.lastSize.Load())
	for _, s := range samples {
		if len(in.reached) < len(in.branches) {
			_, _ = traced.RenderFor(locale, NewBudget(), s) // only the branches taken matter
		}
	}
	for _, b := range in.branches {
		if !in.reached[b.id] && (b.parent == "" || in.reached[b.parent]) {
			in.gaps = append(in.gaps, b.gap)
		}
	}
	return in.gaps
}

// reachFunc is the function that Inspect calls at the start of each branch.
const reachFunc = "_reach"

// inspector follows the values of samples through a template, without executing it.
type inspector struct {
	walker
	gaps     []Gap
	branches []branch
	reached  map[string]bool
}

// branch is the body or the else part of an if, with or range.
type branch struct {
	id, parent string
	list       *parse.ListNode
	// gap describes the branch if it is not reached.
	gap Gap
}

// sampleSet holds the values that an expression has in the samples. It is empty if they are unknown, as for the result
// of a function.
type sampleSet struct {
	// path is where the values are in the data, such as items[].price, or "" for the data itself.
	path   string
	values []any
}

// items returns the values that range iterates over.
func (s sampleSet) items() sampleSet {
	items := sampleSet{path: s.path + "[]"}
	for _, v := range s.values {
		switch v := v.(type) {
		case []any:
			items.values = append(items.values, v...)
		case map[string]any:
			items.values = slices.AppendSeq(items.values, maps.Values(v))
		}
	}
	return items
}

// scope maps "." and each template variable to its values.
type scope map[string]sampleSet

// inspectList inspects the nodes of l, which belongs to the branch with the ID parent.
func (in *inspector) inspectList(l *parse.ListNode, vars scope, parent string) {
	for _, n := range l.Nodes {
		switch n := n.(type) {
		case *parse.ActionNode:
			in.evaluate(n.Pipe, vars)
		case *parse.IfNode:
			in.inspectBranches("if", &n.BranchNode, vars, parent)
		case *parse.WithNode:
			in.inspectBranches("with", &n.BranchNode, vars, parent)
		case *parse.RangeNode:
			in.inspectBranches("range", &n.BranchNode, vars, parent)
		}
	}
}

func (in *inspector) inspectBranches(keyword string, b *parse.BranchNode, outer scope, parent string) {
	vars := maps.Clone(outer)
	value := in.evaluate(b.Pipe, vars)
	action, inside := fmt.Sprintf("{{%s %s}}", keyword, b.Pipe), maps.Clone(vars)
	unreached := action + " is never true"
	switch keyword {
	case "with":
		inside["."], unreached = value, action+" has no value"
	case "range":
		inside["."], unreached = value.items(), action+" has no items"
		if d := b.Pipe.Decl; len(d) > 0 {
			inside[d[0].Ident[0]] = sampleSet{} // the index, if there are two variables
			inside[d[len(d)-1].Ident[0]] = inside["."]
		}
	}
	in.inspectBranch(b.List, inside, parent, Gap{Line: in.lineOf(b), Message: unreached})
	if b.ElseList != nil {
		in.inspectBranch(b.ElseList, vars, parent, Gap{Line: in.lineOf(b.ElseList), Message: "the {{else}} of " + action + " is never reached"})
	}
	for name := range outer {
		if in.assigns(b, name) {
			outer[name] = sampleSet{}
		}
	}
}

// assigns reports whether n may assign to the named variable.
func (in *inspector) assigns(n parse.Node, variable string) bool {
	return variable != "." && strings.Contains(in.text, variable) && strings.Contains(n.String(), variable+" = ")
}

func (in *inspector) inspectBranch(l *parse.ListNode, vars scope, parent string, gap Gap) {
	canFail := func(n parse.Node) bool {
		return n.Type() != parse.NodeText && n.Type() != parse.NodeBreak && n.Type() != parse.NodeContinue
	}
	if !slices.ContainsFunc(l.Nodes, canFail) {
		return
	}
	for name := range vars {
		if in.assigns(l, name) { // a loop can read the new value before the assignment
			vars[name] = sampleSet{}
		}
	}
	id := fmt.Sprint(len(in.branches))
	in.branches = append(in.branches, branch{id, parent, l, gap})
	in.inspectList(l, vars, id)
}

// evaluate returns the values of an expression, and records the missing fields that it reads.
func (in *inspector) evaluate(n parse.Node, vars scope) (result sampleSet) {
	switch n := n.(type) {
	case *parse.DotNode:
		return vars["."]
	case *parse.FieldNode:
		return in.selectFields(n, vars["."], n.Ident)
	case *parse.VariableNode:
		return in.selectFields(n, vars[n.Ident[0]], n.Ident[1:])
	case *parse.ChainNode:
		return in.selectFields(n, in.evaluate(n.Node, vars), n.Field)
	case *parse.PipeNode:
		for _, c := range n.Cmds {
			for _, arg := range c.Args {
				result = in.evaluate(arg, vars)
			}
			if len(c.Args) > 1 {
				result = sampleSet{}
			}
		}
		for _, v := range n.Decl {
			vars[v.Ident[0]] = result
		}
	}
	return result
}

func (in *inspector) selectFields(at parse.Node, from sampleSet, fields []string) sampleSet {
	for _, field := range fields {
		next, isObject, has := sampleSet{path: strings.TrimPrefix(from.path+"."+field, ".")}, false, map[string]any{}
		for _, v := range from.values {
			if object, ok := v.(map[string]any); ok {
				isObject, next.values = true, append(next.values, object[field])
				maps.Copy(has, object)
			}
		}
		// A missing variable is not a typo, because callers compare Uses with the declarations.
		if _, found := has[field]; isObject && !found && from.path != "" {
			message := fmt.Sprintf("%s has no field %q", from.path, field)
			if len(has) > 0 {
				message += " (it has " + strings.Join(slices.Sorted(maps.Keys(has)), ", ") + ")"
			}
			in.gaps = append(in.gaps, Gap{Line: in.lineOf(at), Field: field, Message: message})
		}
		from = next
	}
	return from
}
