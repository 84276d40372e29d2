package strictyaml

import (
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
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
var grouped = regexp.MustCompile(`^\p{Nd}+([,.'’_\s\p{Z}]\p{Nd}+)*$`)

// yaml12Number matches a number in YAML 1.2 (section 10.3.2). The parser also accepts YAML 1.1
// numbers.
var yaml12Number = regexp.MustCompile(`^(0o[0-7]+|0x[0-9a-fA-F]+|[-+]?(\.[0-9]+|[0-9]+(\.[0-9]*)?)([eE][-+]?[0-9]+)?)$`)

// warnAmbiguousNumber warns about a number that YAML 1.2 reads differently. For example, 012 is 10
// here but 12 in an editor.
func (d *decoder) warnAmbiguousNumber(n *yaml.Node, v reflect.Value, path []any) {
	read := v.Convert(reflect.TypeFor[float64]()).Float()
	written := strconv.FormatFloat(read, 'f', -1, 64)
	if !yaml12Number.MatchString(n.Value) {
		d.addWarning(n, path, "%s is read as %s here, but as a string in YAML 1.2; write %s", n.Value, written, written)
		return
	}
	if other, err := strconv.ParseFloat(n.Value, 64); err == nil && other != read {
		d.addWarning(n, path, "%s is read as %s here, but as %s in YAML 1.2; write the intended number without leading zeros", n.Value, written, strconv.FormatFloat(other, 'f', -1, 64))
	}
}
