package strictyaml

import (
	"reflect"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/notifier/notifier/internal/text/lazyregexp"
)

// isQuoted reports whether n is a quoted scalar that, without its quotes, would have one of the given YAML tags.
func isQuoted(n *yaml.Node, tags ...string) bool {
	bare := yaml.Node{Kind: yaml.ScalarNode, Value: strings.TrimSpace(n.Value)}
	return n.Kind == yaml.ScalarNode && n.Style&(yaml.SingleQuotedStyle|yaml.DoubleQuotedStyle) != 0 && slices.Contains(tags, bare.ShortTag())
}

// reportWrongType reports a value of the wrong type. want describes the expected type, and tags
// lists its YAML tags.
func (d *decoder) reportWrongType(n *yaml.Node, path []any, want string, tags ...string) {
	switch {
	case isQuoted(n, tags...):
		d.addError(n, path, "%s is a string because it is quoted; write %s", describeNode(n), strings.TrimSpace(n.Value))
	case slices.Contains(tags, tagInt) && n.Kind == yaml.ScalarNode && grouped.MatchString(n.Value):
		example := "1000"
		if slices.Contains(tags, tagFloat) {
			example = "1.5"
		}
		d.addError(n, path, "%s is not %s; write it in plain digits, such as %s", describeNode(n), want, example)
	default:
		d.addError(n, path, "%s is not %s", describeNode(n), want)
	}
}

// grouped matches numbers such as 1,5 or 1 000 or 08, in any script's digits.
var grouped = lazyregexp.New(`^\p{Nd}+([,.'’_\s\p{Z}]\p{Nd}+)*$`)

// warnOctal warns about a number that the parser reads as octal because of a leading zero: 012 is 10.
func (d *decoder) warnOctal(n *yaml.Node, v reflect.Value, path []any) {
	read := v.Convert(reflect.TypeFor[float64]()).Float()
	if decimal, err := strconv.ParseFloat(strings.ReplaceAll(n.Value, "_", ""), 64); err == nil && decimal != read {
		d.addWarning(n, path, "%s is octal, and is read as %.0f; write the intended number without leading zeros", n.Value, read)
	}
}
