package strictyaml

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"reflect"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/notifier/notifier/internal/text/lazyregexp"
	"github.com/notifier/notifier/internal/text/textfile"
)

// MaxBytes is the largest file that Decode accepts.
const MaxBytes = 16 << 20

// The short forms of YAML's standard tags.
const (
	tagStr       = "!!str"
	tagInt       = "!!int"
	tagFloat     = "!!float"
	tagBool      = "!!bool"
	tagNull      = "!!null"
	tagMerge     = "!!merge"
	tagTimestamp = "!!timestamp"
)

// Decode reads src into the struct or map that into points to, and returns all errors and
// warnings. Omitted fields keep their values, so one file can override another. Field names come
// from yaml tags, which may use ",inline". A struct with a field that is tagged short:"true" can also be
// written as a string, which sets that field. The document is never nil.
func Decode(file string, src []byte, into any) (*Document, []Problem) {
	doc := &Document{file: file}
	if len(src) > MaxBytes {
		return doc, []Problem{{File: file, Line: 1, Message: fmt.Sprintf("the file is %d bytes long; the limit is %d", len(src), MaxBytes)}}
	}
	src, err := textfile.UTF8(src)
	if wrong, ok := errors.AsType[*textfile.Error](err); ok {
		return doc, []Problem{{File: file, Line: wrong.Line, Message: wrong.Problem}}
	}
	dec := yaml.NewDecoder(bytes.NewReader(src))
	var first, second yaml.Node
	switch err := dec.Decode(&first); {
	case errors.Is(err, io.EOF):
		return doc, nil
	case err != nil:
		return doc, []Problem{syntaxProblem(file, src, err)}
	}
	d := &decoder{file: file, unread: map[*yaml.Node]bool{}, unknown: map[*yaml.Node][]string{}}
	switch err := dec.Decode(&second); {
	case errors.Is(err, io.EOF):
	case err != nil:
		d.problems = append(d.problems, syntaxProblem(file, src, err))
	default:
		d.addError(&second, nil, "unexpected second YAML document; only one is allowed per file, so remove the --- line and put what follows in a field")
	}
	root := first.Content[0]
	if root.Kind == yaml.ScalarNode && root.ShortTag() == tagNull {
		return doc, d.problems
	}
	doc.root = root
	d.rejectUnsupported(root, nil)
	clear(d.unread) // values with unsupported syntax are still decoded
	doc.unread, doc.unknown = &d.unread, &d.unknown
	d.decodeValue(root, reflect.ValueOf(into).Elem(), nil)
	return doc, Sort(d.problems)
}

var (
	syntaxLine = lazyregexp.New(`^yaml: (?:line (\d+): )?`)
	// zeroBasedErrors matches the errors in which the YAML library counts lines from 0.
	zeroBasedErrors = lazyregexp.New(`^did not find expected (<|node content|key|',' or|'-' indicator)`)
)

func syntaxProblem(file string, src []byte, err error) Problem {
	m := syntaxLine.FindStringSubmatch(err.Error())
	if m == nil {
		return Problem{File: file, Line: 1, Message: "invalid YAML: " + err.Error()}
	}
	message := err.Error()[len(m[0]):]
	line, _ := strconv.Atoi(m[1])
	if m[1] == "" || zeroBasedErrors.MatchString(message) {
		line++
	}
	if at, why := diagnoseSyntaxError(src, line, message); why != "" {
		line, message = at, why
	}
	return Problem{File: file, Line: line, Message: "invalid YAML: " + message}
}

type decoder struct {
	file     string
	problems []Problem
	// unread and unknown are shared with the Document.
	unread  map[*yaml.Node]bool
	unknown map[*yaml.Node][]string
}

func (d *decoder) addError(n *yaml.Node, path []any, format string, args ...any) {
	d.unread[n] = true
	d.addProblem(n, path, format, args...)
}

func (d *decoder) addProblem(n *yaml.Node, path []any, format string, args ...any) {
	message := fmt.Sprintf(format, args...)
	if len(path) > 0 {
		message = Path(path...) + ": " + message
	}
	d.problems = append(d.problems, Problem{File: d.file, Line: n.Line, Message: message})
}

// addWarning reports a value that is valid but probably unintended.
func (d *decoder) addWarning(n *yaml.Node, path []any, format string, args ...any) {
	d.addProblem(n, path, format, args...)
	d.problems[len(d.problems)-1].Warning = true
}

// rejectUnsupported reports anchors, aliases, tags and invalid keys anywhere under n.
func (d *decoder) rejectUnsupported(n *yaml.Node, path []any) {
	if n.Anchor != "" && n.Kind != yaml.AliasNode {
		d.addError(n, path, "the anchor &%s is not supported; repeat the value wherever it is needed", n.Anchor)
	}
	if n.Kind == yaml.AliasNode {
		d.addError(n, path, "the alias *%s is not supported; replace it with the value", n.Value)
	}
	if n.Style&yaml.TaggedStyle != 0 {
		d.addError(n, path, "the tag %s is not supported; remove it", n.Tag)
	}
	if isUnquotedTemplate(n) {
		d.addError(n, path, quoteTemplate)
		return
	}
	switch n.Kind {
	case yaml.MappingNode:
		d.rejectInvalidKeys(n, path)
	case yaml.SequenceNode:
		for i, c := range n.Content {
			d.rejectUnsupported(c, appendPath(path, i))
		}
	}
}

// rejectInvalidKeys reports keys that are duplicates or are not plain strings.
func (d *decoder) rejectInvalidKeys(n *yaml.Node, path []any) {
	seen := map[string]int{}
	for i := 0; i+1 < len(n.Content); i += 2 {
		k := n.Content[i]
		switch {
		case k.Kind != yaml.ScalarNode:
			d.addError(k, path, "a mapping key must be a string")
			continue
		case k.ShortTag() == tagMerge:
			d.addError(k, path, "the merge key << is not supported; list the fields explicitly")
			continue
		case k.ShortTag() != tagStr:
			d.addError(k, path, "the key %s is %s; put it in quotes", k.Value, describeType(k))
		}
		if line, again := seen[k.Value]; again {
			d.addError(k, path, "duplicate field %q; first defined on line %d", k.Value, line)
		} else {
			seen[k.Value] = k.Line
		}
		d.rejectUnsupported(k, path)
		d.rejectUnsupported(n.Content[i+1], appendPath(path, k.Value))
	}
}

// appendPath appends to a copy of path, because sibling nodes share its array.
func appendPath(path []any, step any) []any {
	return append(path[:len(path):len(path)], step)
}

// structFields returns the fields of a struct by YAML name, and the names in declaration order. The names omit
// fields with the tag reserved:"true", which are decoded only to be rejected.
func structFields(v reflect.Value) (map[string]reflect.Value, []string) {
	byName, names := map[string]reflect.Value{}, []string{}
	for i := range v.NumField() {
		f := v.Type().Field(i)
		name, options, _ := strings.Cut(f.Tag.Get("yaml"), ",")
		switch {
		case options == "inline":
			inner, more := structFields(v.Field(i))
			maps.Copy(byName, inner)
			names = append(names, more...)
		case !f.IsExported() || name == "-":
		default:
			name = cmp.Or(name, strings.ToLower(f.Name))
			byName[name] = v.Field(i)
			if f.Tag.Get("reserved") != "true" {
				names = append(names, name)
			}
		}
	}
	return byName, names
}
