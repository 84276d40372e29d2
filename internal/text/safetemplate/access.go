package safetemplate

import (
	"errors"
	"reflect"
	"strings"
	"text/template/parse"
	"unicode/utf8"

	"github.com/notifier/notifier/internal/text/lazyregexp"
)

// makeFieldsOptional rewrites a field access such as .a.b to ((.).a).b, and returns
// other nodes unchanged. text/template fails on a field of null, but yields a
// missing value for a field of a parenthesized null.
func makeFieldsOptional(n parse.Node) parse.Node {
	at := n.Position()
	var fields []string
	switch access := n.(type) {
	case *parse.FieldNode:
		n, fields = &parse.DotNode{NodeType: parse.NodeDot, Pos: at}, access.Ident
	case *parse.VariableNode:
		n, fields = &parse.VariableNode{NodeType: parse.NodeVariable, Pos: at, Ident: access.Ident[:1]}, access.Ident[1:]
	case *parse.ChainNode:
		n, fields = access.Node, access.Field
	}
	for _, field := range fields {
		if n.Type() != parse.NodePipe {
			n = newPipeline(&parse.CommandNode{NodeType: parse.NodeCommand, Pos: at, Args: []parse.Node{n}})
		}
		n = &parse.ChainNode{NodeType: parse.NodeChain, Pos: at, Node: n, Field: []string{field}}
	}
	return n
}

func newPipeline(c *parse.CommandNode) *parse.PipeNode {
	return &parse.PipeNode{NodeType: parse.NodePipe, Pos: c.Pos, Cmds: []*parse.CommandNode{c}}
}

var addedParens = lazyregexp.New(`\((?:\.|([.$][\pL\pN_.]*))\)\.`)

// restoreSource undoes makeFieldsOptional and bindFormat in an expression quoted by an error.
func restoreSource(expr string) string {
	expr = strings.ReplaceAll(expr, " $."+formatterKey, "")
	for addedParens.MatchString(expr) {
		expr = addedParens.ReplaceAllString(expr, "$1.")
	}
	return expr
}

// index is like text/template's index, except that indexing a missing value
// yields a missing value.
func index(item any, keys ...any) (any, error) {
	for _, key := range keys {
		switch v := reflect.Indirect(reflect.ValueOf(cellAsList(item))); v.Kind() {
		case reflect.Invalid:
			return nil, nil
		case reflect.Map:
			k, keyType := reflect.ValueOf(cellAsList(key)), v.Type().Key()
			if !k.IsValid() || !k.CanConvert(keyType) || k.Kind() != reflect.String && keyType.Kind() == reflect.String {
				return nil, errors.New("an object key must be a string")
			}
			found := v.MapIndex(k.Convert(keyType))
			if !found.IsValid() {
				found = reflect.Zero(v.Type().Elem())
			}
			item = found.Interface()
		case reflect.Slice, reflect.Array, reflect.String:
			i, err := parseIndex(key, v.Len()-1)
			if err != nil {
				return nil, err
			}
			item = v.Index(i).Interface()
		default:
			return nil, errors.New("index requires a list or an object")
		}
	}
	return item, nil
}

// slice is like text/template's slice, except that a byte offset inside a
// character moves to the end of that character. Adjacent slices therefore still
// add up to the whole string, and "slice .name 0 1" is the first character.
func slice(item any, indexes ...any) (any, error) {
	v := reflect.Indirect(reflect.ValueOf(basicValue(cellAsList(item))))
	isString := v.Kind() == reflect.String
	switch {
	case !v.IsValid():
		return nil, errNotSet
	case !isString && v.Kind() != reflect.Slice && v.Kind() != reflect.Array:
		return nil, errors.New("slice requires a string or a list")
	case len(indexes) > 3 || isString && len(indexes) > 2:
		return nil, errors.New("too many indexes; use slice VALUE START END")
	}
	bounds := [3]int{0, v.Len(), v.Len()}
	for i := range indexes {
		at, err := parseIndex(indexes[i], v.Len())
		if err != nil {
			return nil, err
		}
		for isString && at < v.Len() && !utf8.RuneStart(v.String()[at]) {
			at++
		}
		bounds[i] = at
	}
	if bounds[0] > bounds[1] || bounds[1] > bounds[2] {
		return nil, errors.New("indexes must be in ascending order")
	}
	return v.Slice(bounds[0], bounds[1]).Interface(), nil
}

// parseIndex converts an index argument to an int between 0 and limit, inclusive.
func parseIndex(arg any, limit int) (int, error) {
	v := reflect.ValueOf(basicValue(arg))
	if !v.CanInt() && !v.CanUint() {
		return 0, errors.New("an index must be an integer")
	}
	i := v.Convert(reflect.TypeFor[int64]()).Int()
	if i < 0 || i > int64(limit) {
		return 0, errors.New("index out of range; check the length with len first")
	}
	return int(i), nil
}
