package main

import (
	"fmt"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/notifier/notifier/internal/tools/schema"
)

// jsonSchema is the part of a JSON Schema that the pages show. It is decoded as YAML, which keeps the order of members.
type jsonSchema struct {
	Ref         string `yaml:"$ref"`
	Title       string
	Description string
	Type        typeNames
	Format      string
	Enum        []string
	Const       *string
	Default     string
	Required    []string
	Properties  members[jsonSchema]
	Items       *jsonSchema
	MaxItems    int           `yaml:"maxItems"`
	Values      *jsonSchema   `yaml:"additionalProperties"`
	AnyOf       []*jsonSchema `yaml:"anyOf"`
}

// UnmarshalYAML decodes the schemas true and false as empty ones.
func (s *jsonSchema) UnmarshalYAML(n *yaml.Node) error {
	if n.Kind == yaml.ScalarNode {
		return nil
	}
	type plain jsonSchema
	return n.Decode((*plain)(s))
}

// typeNames is a schema's type, which is written as one name or a list.
type typeNames []string

func (t *typeNames) UnmarshalYAML(n *yaml.Node) error {
	if n.Kind == yaml.ScalarNode {
		*t = typeNames{n.Value}
		return nil
	}
	return n.Decode((*[]string)(t))
}

// members holds the members of a JSON object, in their order.
type members[T any] []member[T]

type member[T any] struct {
	name  string
	value T
}

func (m *members[T]) UnmarshalYAML(n *yaml.Node) error {
	for i := 0; i+1 < len(n.Content); i += 2 {
		next := member[T]{name: n.Content[i].Value}
		if err := n.Content[i+1].Decode(&next.value); err != nil {
			return err
		}
		*m = append(*m, next)
	}
	return nil
}

// typeLabel names the type of a value, or returns "" for a plain string.
func (s *jsonSchema) typeLabel() string {
	switch {
	case s.Title != "":
		return s.Title
	case s.Format == "date-time":
		return "time"
	case s.MaxItems > 0:
		return fmt.Sprintf("list of up to %d", s.MaxItems)
	case len(s.Type) == 0 && len(s.AnyOf) > 0:
		return s.AnyOf[0].typeLabel()
	case len(s.Type) == 0 || s.Type[0] == "string":
		return ""
	}
	return strings.Replace(s.Type[0], "array", "list", 1)
}

// allowedValues returns the values that a field, or each of its items, is limited to.
func (s *jsonSchema) allowedValues() []string {
	switch {
	case s.Items != nil && s.Items.Properties == nil:
		return s.Items.allowedValues()
	case len(s.AnyOf) > 0 && s.Title == "":
		return s.AnyOf[0].allowedValues()
	}
	return s.Enum
}

// fileFields returns the fields of a kind of project file, such as "policy".
func fileFields(kind string) (fieldList, error) {
	encoded, err := schema.Generate()
	if err != nil {
		return nil, err
	}
	var s jsonSchema
	if err := yaml.Unmarshal(encoded[kind], &s); err != nil {
		return nil, fmt.Errorf("decode the %s schema: %w", kind, err)
	}
	if len(s.Properties) == 0 {
		return nil, fmt.Errorf("no schema describes the fields of %q", kind)
	}
	return nestedFields("", &s), nil
}
