package templates

import "strings"

// FixedText returns the text that the template with the given Version prints whatever its data, or "" if the set has no
// such template. It covers the fields that are strings, and not those nested in a list or mapping.
func (s *Set) FixedText(version string) string {
	if collect := s.fixedTexts[version]; collect != nil {
		return collect()
	}
	return ""
}

func (t *Template) collectFixedText() string {
	var fixed strings.Builder
	for _, f := range t.fields {
		if l, ok := f.node.(*leaf); ok {
			fixed.WriteString(l.template.FixedText())
		}
	}
	return fixed.String()
}
