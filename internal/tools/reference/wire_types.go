package main

import (
	"cmp"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

// The TypeScript and Python packages need these schemas of api/openapi.json, and those that they refer to.
const (
	requestSchemas  = "NotificationRequest Filter SuppressionRequest ErasureRequest"
	responseSchemas = "NotificationPage BatchResponse EventPage Cancellation CancellationCounts SuppressionPage Erasure"
)

// language is how a package writes its wire types. The strings with a verb are formats.
type language struct {
	file, header string
	// scalars maps the JSON types to the language's. The key "" is any value, and "date-time" is a time in a request.
	scalars map[string]string
	// requestList and requestMap accept more types than list and mapping.
	list, requestList, mapping, requestMap string
	literals, alias                        string
	literalSeparator                       string
	// declare returns the declaration of an object type.
	declare func(name, doc string, fields []wireField) string
}

type wireField struct {
	name, typ, doc string
	required       bool
	// inRequest is true if the field belongs to a request.
	inRequest bool
}

func languages() []language {
	return []language{{
		file:   "sdk/typescript/src/wire.ts",
		header: "// Generated from api/openapi.json by \"make generate\". Do not edit.\n",
		scalars: map[string]string{"": "unknown", "string": "string", "integer": "number", "number": "number", "boolean": "boolean",
			"null": "null", "date-time": "string | Date"},
		list: "Array<%s>", requestList: "ReadonlyArray<%s>", mapping: "Record<string, %s>", requestMap: "Record<string, %s>",
		literals: "%s", literalSeparator: " | ", alias: "\nexport type %s = %s;\n", declare: declareInterface,
	}, {
		file: "sdk/python/src/notifier_client/wire.py",
		header: "# Generated from api/openapi.json by \"make generate\". Do not edit.\n\"\"\"The JSON objects of the HTTP API.\"\"\"\n\n" +
			"from __future__ import annotations\n\nfrom collections.abc import Mapping, Sequence\nfrom datetime import datetime\n" +
			"from typing import Literal, NotRequired, TypeAlias, TypedDict\n",
		scalars: map[string]string{"": "object", "string": "str", "integer": "int", "number": "float", "boolean": "bool",
			"null": "None", "date-time": "str | datetime"},
		list: "list[%s]", requestList: "Sequence[%s]", mapping: "dict[str, %s]", requestMap: "Mapping[str, %s]",
		literals: "Literal[%s]", literalSeparator: ", ", alias: "\n\n%s: TypeAlias = %s\n", declare: declareTypedDict,
	}}
}

func declareInterface(name, doc string, fields []wireField) string {
	comment := func(indent, text string) string {
		if text == "" {
			return ""
		}
		return indent + "/** " + strings.ReplaceAll(oneLine(text), "*/", `*\/`) + " */\n"
	}
	var b strings.Builder
	fmt.Fprintf(&b, "\n%sexport interface %s {\n", comment("", doc), name)
	for _, f := range fields {
		format := "%s  %s?: %s;\n"
		if f.required {
			format = "%s  %s: %s;\n"
		} else if f.inRequest {
			format = "%s  %s?: %s | undefined;\n"
		}
		fmt.Fprintf(&b, format, comment("  ", f.doc), f.name, f.typ)
	}
	return b.String() + "}\n"
}

func declareTypedDict(name, doc string, fields []wireField) string {
	docstring := func(text string) string {
		if text == "" {
			return ""
		}
		return `    ""` + strconv.Quote(oneLine(text)) + `""` + "\n"
	}
	var b strings.Builder
	fmt.Fprintf(&b, "\n\nclass %s(TypedDict):\n%s", name, docstring(doc))
	for _, f := range fields {
		if !f.required {
			f.typ = "NotRequired[" + f.typ + "]"
		}
		fmt.Fprintf(&b, "    %s: %s\n%s", f.name, f.typ, docstring(f.doc))
	}
	return b.String()
}

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

// wireTypes returns the content of l.file.
func (l language) wireTypes(repo fs.FS) (string, error) {
	text, err := fs.ReadFile(repo, "api/openapi.json")
	if err != nil {
		return "", err
	}
	var api openAPI
	if err := yaml.Unmarshal(text, &api); err != nil {
		return "", fmt.Errorf("decode api/openapi.json: %w", err)
	}
	w := &wireWriter{language: l, schemas: api.Components.Schemas, declared: map[string]bool{}}
	w.schemas["Datum"] = &jsonSchema{} // any JSON value
	for _, name := range strings.Fields(requestSchemas + " " + responseSchemas) {
		if w.schemas[name] == nil {
			return "", fmt.Errorf("api/openapi.json has no schema %s", name)
		}
		w.inRequest = slices.Contains(strings.Fields(requestSchemas), name)
		w.declareOnce(name, w.schemas[name])
	}
	return l.header + w.out.String(), nil
}

// wireWriter declares each type after those that it refers to.
type wireWriter struct {
	language
	schemas   map[string]*jsonSchema
	declared  map[string]bool
	inRequest bool
	out       strings.Builder
}

// declareOnce returns name.
func (w *wireWriter) declareOnce(name string, s *jsonSchema) string {
	if w.declared[name] {
		return name
	}
	w.declared[name] = true
	if s.Properties == nil {
		typ := w.typeOf(name, s)
		fmt.Fprintf(&w.out, w.alias, name, typ)
		return name
	}
	var fields []wireField
	for _, p := range s.Properties {
		typ := w.typeOf(name+strings.ToUpper(p.name[:1])+p.name[1:], &p.value)
		fields = append(fields, wireField{p.name, typ, p.value.Description, slices.Contains(s.Required, p.name), w.inRequest})
	}
	w.out.WriteString(w.declare(name, s.Description, fields))
	return name
}

// typeOf returns the expression for a schema. An object that has no name of its own is declared as name.
func (w *wireWriter) typeOf(name string, s *jsonSchema) string {
	switch {
	case s.Ref != "":
		return w.declareOnce(path.Base(s.Ref), w.schemas[path.Base(s.Ref)])
	case s.Properties != nil:
		return w.declareOnce(name, s)
	case s.Const != nil:
		return w.literalUnion(*s.Const)
	}
	var union []string
	for _, alternative := range s.AnyOf {
		union = append(union, w.typeOf(name, alternative))
	}
	for _, typ := range s.Type {
		union = append(union, w.typeNamed(typ, name, s))
	}
	return cmp.Or(strings.Join(union, " | "), w.scalars[""])
}

// typeNamed is typeOf for one of the schema's JSON types.
func (w *wireWriter) typeNamed(typ, name string, s *jsonSchema) string {
	list, mapping := w.list, w.mapping
	if w.inRequest {
		list, mapping = w.requestList, w.requestMap
	}
	switch {
	case typ == "array":
		return fmt.Sprintf(list, w.typeOf(name, cmp.Or(s.Items, &jsonSchema{})))
	case typ == "object":
		return fmt.Sprintf(mapping, w.typeOf(name, cmp.Or(s.Values, &jsonSchema{})))
	case typ == "string" && s.Enum != nil:
		return w.literalUnion(s.Enum...)
	case typ == "string" && s.Format == "date-time" && w.inRequest:
		return w.scalars[s.Format]
	}
	return w.scalars[typ]
}

func (w *wireWriter) literalUnion(values ...string) string {
	quoted := make([]string, len(values))
	for i, value := range values {
		quoted[i] = strconv.Quote(value)
	}
	return fmt.Sprintf(w.literals, strings.Join(quoted, w.literalSeparator))
}
