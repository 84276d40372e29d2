// Package schema generates JSON Schemas for policies, templates and the configuration,
// so that editors can complete and validate them. "make generate" writes the reference
// pages from the same schemas. The package also describes a project's requests in TypeScript.
//
// Field names and types come from the Go types that the loaders decode into. Rules that
// involve several fields or files are left to the loaders.
package schema

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/invopop/jsonschema"

	"github.com/notifier/notifier/internal/provider/channeltable"
	"github.com/notifier/notifier/internal/text/strictyaml"
	"github.com/notifier/notifier/policy"
)

// draft7 is the JSON Schema version with the widest editor support.
const draft7 = "http://json-schema.org/draft-07/schema#"

// durationPattern matches the non-negative durations that timestamp.ParseDuration accepts.
const durationPattern = `^\+?(0|(([0-9]+(\.[0-9]*)?|\.[0-9]+)(ns|us|µs|μs|ms|s|m|h|d))+)$`

// Generate returns each schema as JSON, by name: "config", "policy", "defaults", "unsubscribe", and
// one per kind of template, such as "push" or "email".
func Generate() (map[string][]byte, error) {
	encoded := map[string][]byte{}
	for name, s := range allSchemas() {
		s.Version, s.Title = draft7, "notifier "+name
		b, err := json.MarshalIndent(s, "", "  ")
		if err != nil {
			return nil, fmt.Errorf("encode the %s schema: %w", name, err)
		}
		encoded[name] = append(b, '\n')
	}
	return encoded, nil
}

func allSchemas() map[string]*jsonschema.Schema {
	schemas := map[string]*jsonschema.Schema{
		"config": configSchema(), "policy": policySchema(), "defaults": defaultsSchema(),
		"push": templateSchema("push", channeltable.PushTemplate), "unsubscribe": unsubscribeSchema(),
	}
	for channel, row := range channeltable.Rows {
		if !reflect.DeepEqual(row.Template, channeltable.PushTemplate) {
			schemas[string(channel)] = templateSchema(string(channel), row.Template)
		}
	}
	return schemas
}

// field holds the facts about a field that its Go type does not express.
type field struct {
	// doc is Markdown. It states no default value, which the reference takes from the loaders.
	doc      string
	required bool
	// reserved marks a field that the loader decodes only to reject it.
	reserved bool
	// enum and min apply to the value, or to each item of a list.
	enum []string
	min  json.Number
}

// format describes one kind of file.
type format struct {
	// fields is keyed by dotted path, without list indexes and map keys.
	fields map[string]field
	// references is true if any string can be ${NAME} or file:PATH.
	references bool
}

func (f format) schemaForType(t reflect.Type) *jsonschema.Schema {
	r := jsonschema.Reflector{
		FieldNameTag: "yaml", Anonymous: true, DoNotReference: true, RequiredFromJSONSchemaTags: true,
		Mapper: func(t reflect.Type) *jsonschema.Schema {
			switch t {
			case reflect.TypeFor[time.Duration]():
				return &jsonschema.Schema{Title: "duration", Type: "string", Pattern: durationPattern,
					Extras: map[string]any{"patternErrorMessage": "Expected a duration such as 20s, 12m or 168h."}}
			case reflect.TypeFor[strictyaml.Text]():
				return &jsonschema.Schema{Type: "string"}
			case reflect.TypeFor[policy.Shape]():
				return &jsonschema.Schema{Ref: "#/$defs/" + shapeDefinition, Type: "object"}
			}
			return nil
		},
	}
	s := r.ReflectFromType(t)
	f.annotate(s, "")
	return s
}

// annotate applies f.fields to s, the schema at path, and to its descendants.
func (f format) annotate(s *jsonschema.Schema, path string) {
	switch {
	case s.Properties != nil:
		f.annotateProperties(s, path)
	case s.Items != nil:
		f.annotate(s.Items, path)
	case s.AdditionalProperties != nil:
		f.annotate(s.AdditionalProperties, path)
	default:
		f.annotateScalar(s, f.fields[path])
		return
	}
	if !f.fields[path].required && len(s.Required) == 0 {
		// The loaders ignore a section without a value, such as one whose entries are
		// all commented out.
		s.Type, s.Extras = "", map[string]any{"type": []string{s.Type, "null"}}
	}
}

func (f format) annotateProperties(s *jsonschema.Schema, parent string) {
	for _, name := range slices.Collect(s.Properties.KeysFromOldest()) {
		path := strings.TrimPrefix(parent+"."+name, ".")
		facts, property := f.fields[path], s.Properties.Value(name)
		if facts.reserved {
			s.Properties.Delete(name)
			continue
		}
		if facts.required {
			s.Required = append(s.Required, name)
		}
		property.Description = facts.doc
		f.annotate(property, path)
	}
}

func (f format) annotateScalar(s *jsonschema.Schema, facts field) {
	s.Minimum = facts.min
	for _, value := range facts.enum {
		s.Enum = append(s.Enum, value)
	}
	if f.references && s.Enum != nil {
		s.AnyOf, s.Enum = []*jsonschema.Schema{{Enum: s.Enum}, {Pattern: `^file:|\$\{`}}, nil
	}
}

func enumNames[T ~string](values ...T) []string {
	names := make([]string, len(values))
	for i, v := range values {
		names[i] = string(v)
	}
	return names
}
