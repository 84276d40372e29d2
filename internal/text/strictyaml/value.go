package strictyaml

import (
	"fmt"
	"math"
	"reflect"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/notifier/notifier/internal/text/nearest"
)

var (
	durationType    = reflect.TypeFor[time.Duration]()
	textType        = reflect.TypeFor[Text]()
	treeType        = reflect.TypeFor[Tree]()
	unmarshalerType = reflect.TypeFor[yaml.Unmarshaler]()
)

// decodeValue decodes n into v according to v's type.
func (d *decoder) decodeValue(n *yaml.Node, v reflect.Value, path []any) {
	if n.Kind == yaml.AliasNode {
		d.unread[n] = true // reported by rejectUnsupported
		return
	}
	if d.decodeCustom(n, v, path) {
		return
	}
	if why := diagnoseScalar(n, v); why != "" {
		d.addError(n, path, "%s", why)
		return
	}
	switch v.Kind() {
	case reflect.Pointer:
		// Null leaves a pointer unchanged, except that Text and Tree handle it themselves.
		if e := v.Type().Elem(); isNull(n) && e != textType && e != treeType {
			return
		}
		if v.IsNil() {
			v.Set(reflect.New(v.Type().Elem()))
		}
		d.decodeValue(n, v.Elem(), path)
	case reflect.Struct:
		expandShortForm(n, v.Type())
		if d.expectMapping(n, v.Type(), path, "a mapping of fields") {
			d.decodeStruct(n, v, path)
		}
	case reflect.Map:
		if n.Kind == yaml.SequenceNode && len(n.Content) == 0 {
			return // accept [] as an empty mapping
		}
		if d.expectMapping(n, v.Type(), path, "a mapping") {
			d.decodeMap(n, v, path)
		}
	case reflect.Slice:
		if d.expectKind(n, yaml.SequenceNode, path, "a list, such as [a, b]") {
			d.decodeList(n, v, path)
		}
	case reflect.Interface:
		if got := stripPositions(d.decodeTree(n, path)); got != nil {
			v.Set(reflect.ValueOf(got))
		}
	default:
		d.decodeScalar(n, v, path)
	}
}

// expandShortForm rewrites a string to a mapping that sets the field of t with the tag short:"true", if there is one.
// Both forms then have the same paths in the Document.
func expandShortForm(n *yaml.Node, t reflect.Type) {
	if n.Kind != yaml.ScalarNode || n.ShortTag() != tagStr {
		return
	}
	for f := range t.Fields() {
		if f.Tag.Get("short") == "true" {
			key := yaml.Node{Kind: yaml.ScalarNode, Value: f.Tag.Get("yaml"), Line: n.Line}
			value := *n
			*n = yaml.Node{Kind: yaml.MappingNode, Line: n.Line, Content: []*yaml.Node{&key, &value}}
			return
		}
	}
}

// expectMapping is like expectKind, but adds an example of t to the error.
func (d *decoder) expectMapping(n *yaml.Node, t reflect.Type, path []any, want string) bool {
	if n.Kind == yaml.MappingNode {
		return true
	}
	return d.expectKind(n, yaml.MappingNode, path, want+", such as "+exampleOf(t))
}

// exampleOf shows the shape of a map or struct in YAML.
func exampleOf(t reflect.Type) string {
	switch {
	case t.Kind() == reflect.Map && t.Elem().Kind() == reflect.Struct:
		return "{NAME: " + exampleOf(t.Elem()) + "}"
	case t.Kind() == reflect.Map:
		return "{NAME: …}"
	case t == textType || t == treeType:
		return "…"
	}
	const maxFields = 5
	_, names := structFields(reflect.New(t).Elem())
	var fields []string
	for _, name := range names[:min(len(names), maxFields)] {
		fields = append(fields, name+": …")
	}
	return "{" + strings.Join(fields, ", ") + "}"
}

// decodeCustom decodes the types that have their own rules, and reports whether v is one of them.
func (d *decoder) decodeCustom(n *yaml.Node, v reflect.Value, path []any) bool {
	switch {
	case v.Type() == durationType:
		var duration Duration
		if err := duration.UnmarshalYAML(n); err != nil {
			d.addError(n, path, "%v", err)
			return true
		}
		v.SetInt(int64(duration))
	case v.Type() == textType:
		if d.expectString(n, path) {
			v.Set(reflect.ValueOf(newText(n)))
		}
	case v.Type() == treeType:
		v.Set(reflect.ValueOf(Tree{Root: d.decodeTree(n, path)}))
	case reflect.PointerTo(v.Type()).Implements(unmarshalerType):
		if err := v.Addr().Interface().(yaml.Unmarshaler).UnmarshalYAML(n); err != nil {
			d.addError(n, path, "%v", err)
		}
	default:
		return false
	}
	return true
}

// expectKind reports whether n has the given kind. Otherwise it records an error, unless n is
// null.
func (d *decoder) expectKind(n *yaml.Node, kind yaml.Kind, path []any, want string) bool {
	if n.Kind == kind {
		return true
	}
	if !isNull(n) {
		d.addError(n, path, "%s is not %s", describeNode(n), want)
	}
	return false
}

func (d *decoder) decodeStruct(n *yaml.Node, v reflect.Value, path []any) {
	byName, names := structFields(v)
	for i := 0; i+1 < len(n.Content); i += 2 {
		k := n.Content[i]
		if k.Kind != yaml.ScalarNode || k.ShortTag() == tagMerge {
			continue // reported by rejectUnsupported
		}
		f, known := byName[k.Value]
		if _, why := diagnoseLine(k.Value + ":"); !known && why != "" {
			d.addError(k, path, "%s", why)
			continue
		}
		if !known {
			d.addError(k, path, "unknown field %q; allowed: %s%s", k.Value, strings.Join(names, ", "), nearest.Hint(k.Value, names))
			d.unknown[n] = append(d.unknown[n], intendedField(k.Value, names))
			continue
		}
		if !isIgnoredEmpty(n.Content[i+1], v.Type(), k.Value) {
			d.decodeValue(n.Content[i+1], f, appendPath(path, k.Value))
		}
	}
}

// isIgnoredEmpty reports whether n is null, "", [] or {} and the named field of t has the tag
// empty:"ignore", which treats these values as omitted. For a pointer, {} is still decoded.
func isIgnoredEmpty(n *yaml.Node, t reflect.Type, name string) bool {
	if n.Value != "" && !isNull(n) || len(n.Content) > 0 {
		return false
	}
	for f := range t.Fields() {
		if f.Tag.Get("yaml") == name && f.Tag.Get("empty") == "ignore" {
			return n.Kind != yaml.MappingNode || f.Type.Kind() != reflect.Pointer
		}
	}
	return false
}

func (d *decoder) decodeMap(n *yaml.Node, v reflect.Value, path []any) {
	made := reflect.MakeMapWithSize(v.Type(), len(n.Content)/2)
	for i := 0; i+1 < len(n.Content); i += 2 {
		k := n.Content[i]
		if k.Kind != yaml.ScalarNode || k.ShortTag() == tagMerge {
			continue
		}
		if found := describeInvisible(k.Value); found != "" {
			d.addWarning(k, path, "the key %q contains %s; remove it", k.Value, found)
		}
		e := reflect.New(v.Type().Elem()).Elem()
		d.decodeValue(n.Content[i+1], e, appendPath(path, k.Value))
		made.SetMapIndex(reflect.ValueOf(k.Value).Convert(v.Type().Key()), e)
	}
	v.Set(made)
}

func (d *decoder) decodeList(n *yaml.Node, v reflect.Value, path []any) {
	made := reflect.MakeSlice(v.Type(), len(n.Content), len(n.Content))
	for i, c := range n.Content {
		d.decodeValue(c, made.Index(i), appendPath(path, i))
	}
	v.Set(made)
}

// decodeScalar decodes strings, booleans and numbers. It never converts between them, so an
// account named 0123 must be quoted.
func (d *decoder) decodeScalar(n *yaml.Node, v reflect.Value, path []any) {
	switch v.Kind() {
	case reflect.String:
		if d.expectString(n, path) {
			v.SetString(n.Value)
			if found := describeInvisible(firstAndLastChars(n.Value)); found != "" {
				d.addWarning(n, path, "%q begins or ends with %s; remove it", abbreviate(n.Value), found)
			}
		}
		return
	case reflect.Bool:
		if n.Kind != yaml.ScalarNode || n.ShortTag() != tagBool {
			d.reportWrongType(n, path, "a boolean; allowed: true, false", tagBool)
			return
		}
	case reflect.Float32, reflect.Float64:
		if n.Kind != yaml.ScalarNode || n.ShortTag() != tagInt && n.ShortTag() != tagFloat {
			d.reportWrongType(n, path, "a number", tagInt, tagFloat)
			return
		}
	default:
		if n.Kind != yaml.ScalarNode || n.ShortTag() != tagInt {
			d.reportWrongType(n, path, "a whole number", tagInt)
			return
		}
	}
	if err := n.Decode(v.Addr().Interface()); err != nil {
		d.addError(n, path, "%s is out of range", n.Value)
		return
	}
	if v.CanFloat() && (math.IsNaN(v.Float()) || math.IsInf(v.Float(), 0)) {
		d.addError(n, path, "%s is not a number", n.Value)
		v.SetFloat(0)
		return
	}
	if v.Kind() != reflect.Bool {
		d.warnOctal(n, v, path)
	}
}

// expectString reports whether n is a string, and records an error if not. A date counts as a
// string, as in JSON.
func (d *decoder) expectString(n *yaml.Node, path []any) bool {
	switch {
	case n.Kind == yaml.ScalarNode && (n.ShortTag() == tagStr || n.ShortTag() == tagTimestamp):
		return true
	case isNull(n):
		d.addError(n, path, "has no value; provide a string or remove the field")
	case n.Kind == yaml.ScalarNode:
		d.addError(n, path, "%s is %s, not a string; put it in quotes", n.Value, describeType(n))
	case isUnquotedTemplate(n):
		d.unread[n] = true // rejectUnsupported has reported it
	default:
		d.addError(n, path, "%s is not a string", describeNode(n))
	}
	return false
}

// decodeTree decodes a node of any type.
func (d *decoder) decodeTree(n *yaml.Node, path []any) any {
	switch n.Kind {
	case yaml.MappingNode:
		made := make(map[string]any, len(n.Content)/2)
		for i := 0; i+1 < len(n.Content); i += 2 {
			if k := n.Content[i]; k.Kind == yaml.ScalarNode {
				made[k.Value] = d.decodeTree(n.Content[i+1], appendPath(path, k.Value))
			}
		}
		return made
	case yaml.SequenceNode:
		made := make([]any, len(n.Content))
		for i, c := range n.Content {
			made[i] = d.decodeTree(c, appendPath(path, i))
		}
		return made
	case yaml.ScalarNode:
		return d.decodeLeaf(n, path)
	default:
		return nil
	}
}

func (d *decoder) decodeLeaf(n *yaml.Node, path []any) any {
	switch n.ShortTag() {
	case tagNull:
		return nil
	case tagBool:
		var b bool
		d.decodeScalar(n, reflect.ValueOf(&b).Elem(), path)
		return b
	case tagInt:
		var i int64
		d.decodeScalar(n, reflect.ValueOf(&i).Elem(), path)
		return i
	case tagFloat:
		var f float64
		d.decodeScalar(n, reflect.ValueOf(&f).Elem(), path)
		return f
	default:
		return newText(n)
	}
}

// stripPositions replaces each Text in a tree with its string.
func stripPositions(v any) any {
	switch v := v.(type) {
	case Text:
		return v.Value
	case []any:
		for i := range v {
			v[i] = stripPositions(v[i])
		}
	case map[string]any:
		for k := range v {
			v[k] = stripPositions(v[k])
		}
	}
	return v
}

func isNull(n *yaml.Node) bool { return n.Kind == yaml.ScalarNode && n.ShortTag() == tagNull }

func describeNode(n *yaml.Node) string {
	switch {
	case n.Kind == yaml.MappingNode:
		return "a mapping"
	case n.Kind == yaml.SequenceNode:
		return "a list"
	case isNull(n):
		return "no value"
	case n.ShortTag() == tagStr:
		return fmt.Sprintf("%q", abbreviate(n.Value))
	default:
		return abbreviate(n.Value)
	}
}

func abbreviate(s string) string {
	if r := []rune(s); len(r) > 40 {
		return string(r[:40]) + "…"
	}
	return s
}

func describeType(n *yaml.Node) string {
	switch n.ShortTag() {
	case tagInt, tagFloat:
		return "a number"
	case tagBool:
		return "a boolean"
	case tagNull:
		return "empty"
	default:
		return "of the type " + n.ShortTag()
	}
}
