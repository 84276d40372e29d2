package main

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"

	"go.yaml.in/yaml/v3"
)

// openAPI is the part of an OpenAPI document that the page shows.
type openAPI struct {
	Paths      members[struct{ Post, Get, Delete *operation }]
	Components struct {
		Schemas    map[string]*jsonSchema
		Parameters map[string]parameter
		Responses  map[string]response
	}
}

type operation struct {
	// endpoint is the method and the path.
	endpoint    string
	Summary     string
	Description string
	Security    []map[string][]string
	Parameters  []parameter
	RequestBody struct {
		Content map[string]struct{ Schema jsonSchema }
	} `yaml:"requestBody"`
	Responses members[response]
}

type parameter struct {
	Ref         string `yaml:"$ref"`
	Name        string
	Description string
	Required    bool
	Schema      jsonSchema
}

type response struct {
	Ref         string `yaml:"$ref"`
	Description string
}

func parseOpenAPI(text []byte) (*openAPI, error) {
	var doc openAPI
	if err := yaml.Unmarshal(text, &doc); err != nil {
		return nil, fmt.Errorf("decode the OpenAPI document: %w", err)
	}
	return &doc, nil
}

func (d *openAPI) operations() (all []operation) {
	for _, item := range d.Paths {
		for _, method := range []member[*operation]{{"POST", item.value.Post}, {"GET", item.value.Get}, {"DELETE", item.value.Delete}} {
			if op := method.value; op != nil {
				op.endpoint = method.name + " " + item.name
				all = append(all, *op)
			}
		}
	}
	return all
}

// resolve returns the schema that s refers to. A description in s takes precedence.
func (d *openAPI) resolve(s jsonSchema) *jsonSchema {
	if s.Ref == "" {
		return &s
	}
	target := *d.Components.Schemas[path.Base(s.Ref)]
	target.Description = cmp.Or(s.Description, target.Description)
	target.Enum = nil // other pages list the channels and states
	return &target
}

// fields returns the properties of an object, without their own.
func (d *openAPI) fields(object *jsonSchema) (fields fieldList) {
	for _, property := range object.Properties {
		fields = append(fields, newField(property.name, d.resolve(property.value), slices.Contains(object.Required, property.name)))
	}
	return fields
}

func (d *openAPI) parameters(op operation) (fields fieldList) {
	for _, p := range op.Parameters {
		if p.Ref != "" {
			p = d.Components.Parameters[path.Base(p.Ref)]
		}
		p.Schema.Description = p.Description
		fields = append(fields, newField(p.Name, d.resolve(p.Schema), p.Required))
	}
	return fields
}

// body returns the schema of an operation's JSON request.
func (d *openAPI) body(op operation) *jsonSchema {
	return d.resolve(op.RequestBody.Content["application/json"].Schema)
}

// errorRows returns the status, name and meaning of each error code. A response's description explains each of its
// codes on a line of the form "`code`: Meaning."
func (d *openAPI) errorRows() ([][]string, error) {
	explanation := regexp.MustCompile("(?m)^(?:- )?`([a-z_]+)`: (.+)$")
	unexplained := slices.Clone(d.errorCodes())
	var rows [][]string
	for _, op := range d.operations() {
		for _, status := range op.Responses {
			r := status.value
			if r.Ref != "" {
				r = d.Components.Responses[path.Base(r.Ref)]
			}
			for _, line := range explanation.FindAllStringSubmatch(r.Description, -1) {
				if i := slices.Index(unexplained, line[1]); i >= 0 {
					unexplained = slices.Delete(unexplained, i, i+1)
					rows = append(rows, []string{status.name, code(line[1]), line[2]})
				}
			}
		}
	}
	if len(unexplained) > 0 {
		return nil, fmt.Errorf("no response explains the error codes %q", unexplained)
	}
	slices.SortStableFunc(rows, func(a, b []string) int { return cmp.Compare(a[0], b[0]) })
	return rows, nil
}

func (d *openAPI) errorCodes() []string {
	for _, property := range d.Components.Schemas["Problem"].Properties {
		if property.name == "code" {
			return property.value.Enum
		}
	}
	return nil
}
