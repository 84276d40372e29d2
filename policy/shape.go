package policy

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"
)

// Shape describes the values that a variable, a field of an object or an item of a list may have. Its first fields are as
// in [Datum].
type Shape struct {
	Required bool     `yaml:"required" json:"required,omitzero"`
	Filled   bool     `yaml:"filled" json:"filled,omitzero"`
	Type     DataType `yaml:"type" json:"type,omitzero"`
	// Example is a sample value, or nil.
	Example any `yaml:"example" json:"-"`
	// OneOf lists the allowed strings, or is empty.
	OneOf []string `yaml:"one_of" json:"one_of,omitempty"`
	// Fields lists all the fields that an object may have. If it is nil, the object may have any.
	Fields map[string]Shape `yaml:"fields" json:"fields,omitempty"`
	// Items, if set, describes each item of a list. It is always Required.
	Items *Shape `yaml:"items" json:"items,omitzero"`
}

// parts holds a variable's Shape.Fields and Shape.Items.
type parts struct {
	Fields map[string]Shape `json:",omitempty"`
	Items  *Shape           `json:",omitzero"`
}

// Shape returns the shape of a variable. Callers must not modify its lists and maps.
func (p *Policy) Shape(name string) Shape {
	d, parts := p.Data[name], p.parts[name]
	return Shape{Required: d.Required, Filled: d.Filled, Type: d.Type, Example: p.examples[name], OneOf: p.oneOf[name], Fields: parts.Fields, Items: parts.Items}
}

// DataShape returns the shape of a request's data, whose fields are the variables. Its Fields is not nil, even if it is empty.
func (p *Policy) DataShape() Shape {
	s := Shape{Required: true, Type: TypeObject, Fields: map[string]Shape{}}
	for name := range p.Data {
		s.Fields[name] = p.Shape(name)
	}
	return s
}

// FieldNames returns the sorted names of Fields.
func (s Shape) FieldNames() []string { return slices.Sorted(maps.Keys(s.Fields)) }

// Presence returns "filled", "required" or "optional".
func (s Shape) Presence() string {
	switch {
	case s.Filled:
		return "filled"
	case s.Required:
		return "required"
	}
	return "optional"
}

// withImplied returns s with the settings that its others imply, at every depth. name is as in Placeholder.
func (s Shape) withImplied(name string) Shape {
	s.Required = s.Required || s.Filled
	partHasExample := false
	for field, shape := range s.Fields {
		s.Type = cmp.Or(s.Type, TypeObject)
		s.Fields[field] = shape.withImplied(field)
		partHasExample = partHasExample || s.Fields[field].Example != nil
	}
	if s.Items != nil {
		s.Type = cmp.Or(s.Type, TypeList)
		s.Items = new(s.Items.withImplied(name))
		s.Items.Required = true
		partHasExample = s.Items.Example != nil
	}
	if len(s.OneOf) > 0 {
		s.Type = cmp.Or(s.Type, TypeString)
	}
	if s.Example == nil && (partHasExample || len(s.OneOf) > 0) {
		s.Example = s.Placeholder(name)
	}
	return s
}

// Placeholder returns the example, or else another value of this shape. A string is the name in upper case.
func (s Shape) Placeholder(name string) any {
	text := strings.ToUpper(name)
	switch {
	case s.Example != nil:
		return s.Example
	case len(s.OneOf) > 0:
		return s.OneOf[0]
	case s.Items != nil:
		return []any{s.Items.Placeholder(name)}
	case len(s.Fields) > 0:
		object := map[string]any{}
		for field, shape := range s.Fields {
			object[field] = shape.Placeholder(field)
		}
		return object
	}
	switch s.Type {
	case TypeNumber:
		return json.Number("1")
	case TypeBoolean:
		return true
	case TypeList:
		return []any{text}
	case TypeObject:
		return map[string]any{text: text}
	case TypeString:
	}
	return text
}
