package main

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/notifier/notifier/internal/text/phrase"
)

// field is a row of a table of fields.
type field struct {
	// path is the name with those of its parents, such as caps[].limit or tenants.NAME.home.
	path string
	// kind is the type, or "" for a string.
	kind     string
	doc      string
	required bool
	// group is true if the field's value consists of other fields.
	group bool
	// byDefault is Markdown.
	byDefault string
}

func newField(path string, s *jsonSchema, required bool) field {
	f := field{path: path, kind: s.typeLabel(), doc: s.Description, required: required}
	if s.Default != "" {
		f.byDefault = code(s.Default)
	}
	values := slices.DeleteFunc(slices.Clone(s.allowedValues()), func(v string) bool { return v == "" })
	if slices.ContainsFunc(values, func(v string) bool { return !strings.Contains(f.doc, code(v)) }) {
		f.doc += " Values: " + code(values...) + "."
	}
	return f
}

func (f field) row() []string {
	name, doc := code(f.path), f.doc
	if f.kind != "" && !f.group {
		name += " (" + f.kind + ")"
	}
	if f.required {
		doc = "Required. " + doc
	}
	if f.byDefault != "" {
		doc += " Default: " + f.byDefault + "."
	}
	return []string{name, doc}
}

type fieldList []field

// nestedFields returns the properties of s, each followed by its own.
func nestedFields(prefix string, s *jsonSchema) (fields fieldList) {
	for _, property := range s.Properties {
		f := newField(prefix+property.name, &property.value, slices.Contains(s.Required, property.name))
		below := nestedFields(f.path+".", &property.value)
		if items := property.value.Items; items != nil {
			below = nestedFields(f.path+"[].", items)
		}
		if values := property.value.Values; values != nil && values.Properties != nil {
			below = nestedFields(f.path+".NAME.", values)
		}
		f.group = len(below) > 0
		fields = append(append(fields, f), below...)
	}
	return fields
}

func (l fieldList) index(path string) int {
	return slices.IndexFunc(l, func(f field) bool { return f.path == path })
}

func (l fieldList) paths() (paths []string) {
	for _, f := range l {
		paths = append(paths, f.path)
	}
	return paths
}

// split separates the fields that match from the others.
func (l fieldList) split(match func(field) bool) (matching, others fieldList) {
	for _, f := range l {
		if match(f) {
			matching = append(matching, f)
		} else {
			others = append(others, f)
		}
	}
	return matching, others
}

// splitShared separates the fields that the other list also has, by path.
func (l fieldList) splitShared(other fieldList) (shared, own fieldList) {
	return l.split(func(f field) bool { return other.index(f.path) >= 0 })
}

// cut removes a group from the list, and returns its description and its fields.
func (l *fieldList) cut(group string) (doc string, fields fieldList) {
	var self fieldList
	self, *l = l.split(func(f field) bool { return f.path == group })
	fields, *l = l.split(func(f field) bool {
		return strings.HasPrefix(f.path, group+".") || strings.HasPrefix(f.path, group+"[].")
	})
	if len(self) > 0 {
		doc = self[0].doc
	}
	return doc, fields
}

// trimmed returns the fields with their paths relative to prefix.
func (l fieldList) trimmed(prefix string) fieldList {
	l = slices.Clone(l)
	for i := range l {
		l[i].path = strings.TrimPrefix(l[i].path, prefix)
	}
	return l
}

// withoutGroups omits the rows of groups, whose own fields describe them well enough.
func (l fieldList) withoutGroups() fieldList {
	_, others := l.split(func(f field) bool { return f.group })
	return others
}

// setDefaults sets the fields' defaults, by path.
func (l fieldList) setDefaults(defaults map[string]string) error {
	for path, value := range defaults {
		i := l.index(path)
		if i < 0 {
			return fmt.Errorf("%s has a default, but is not a field", path)
		}
		l[i].byDefault = value
	}
	return nil
}

// fields adds a table of fields.
func (p *page) fields(fields fieldList) {
	var rows [][]string
	for _, f := range fields {
		rows = append(rows, f.row())
	}
	p.table([]string{"Field", "Description"}, rows)
}

// fieldSection adds a section that consists of an introduction and a table of fields.
func (p *page) fieldSection(level int, title, intro string, fields fieldList) {
	p.heading(level, title)
	if intro != "" {
		p.text(intro)
	}
	p.fields(fields)
}

// defaultValue formats a value as it is written in YAML.
func defaultValue(value any) string {
	if d, ok := value.(time.Duration); ok {
		return code(phrase.Duration(d))
	}
	return code(fmt.Sprint(value))
}

// limitValue formats a limit, for which zero means none.
func limitValue[T ~int | ~int64 | ~float64](limit T) string {
	if limit == 0 {
		return "no limit"
	}
	return defaultValue(limit)
}
