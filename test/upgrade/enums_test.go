//go:build compat

package upgrade

import (
	"encoding/json"
	"os"
	"strings"
	"testing"
)

func TestFindNewEnumValues(t *testing.T) {
	t.Parallel()
	const released = `{
		"paths": {"/n": {"post": {
			"requestBody": {"enum": ["to"]},
			"responses": {"200": {"properties": {
				"state": {"$ref": "#/components/schemas/State"},
				"result": {"anyOf": [{"enum": ["cancelled"]}]},
				"reason": {"type": "string", "examples": ["capped"]}}}}}}},
		"components": {"schemas": {"State": {"enum": ["sent"]}}}}`
	var document any
	must(t, json.Unmarshal([]byte(released), &document))
	baseline := surface{}
	baseline.addOpenAPI("openapi", document)
	for _, c := range []struct {
		name, old, new string
		rejected       bool
	}{
		{"unchanged", `"sent"`, `"sent"`, false},
		{"named schema", `"sent"`, `"sent", "planted"`, true},
		{"alternative of a property", `"cancelled"`, `"cancelled", "planted"`, true},
		{"value of another enum", `"sent"`, `"sent", "cancelled"`, true},
		{"open string", `"capped"`, `"capped", "planted"`, false},
		{"request only", `"to"`, `"to", "planted"`, false},
		{"new property", `"result":`, `"planted": {"enum": ["planted"]}, "result":`, false},
	} {
		got := findNewEnumValues(t, baseline, strings.Replace(released, c.old, c.new, 1))
		if rejected := len(got) > 0; rejected != c.rejected {
			t.Errorf("%s: got %q, want rejected = %v", c.name, got, c.rejected)
		}
	}
}

func readOpenAPI(t *testing.T) string {
	t.Helper()
	b, err := os.ReadFile("../../api/openapi.json")
	must(t, err)
	return string(b)
}

// findNewEnumValues returns the values that an OpenAPI document adds to the response enums of a baseline. Clients that were
// generated from the baseline fail to decode them.
func findNewEnumValues(t *testing.T, baseline surface, document string) (added []string) {
	t.Helper()
	released := map[string]bool{} // the schemas that have an enum
	for line := range baseline {
		if schema, _, isEnum := strings.Cut(line, ".enum "); isEnum {
			released[schema] = true
		}
	}
	w := responseWalker{found: surface{}, visited: map[string]bool{}}
	must(t, json.Unmarshal([]byte(document), &w.root))
	w.walk("openapi.paths", w.root["paths"], false)
	for _, line := range w.found.lines() {
		schema, _, isEnum := strings.Cut(line, ".enum ")
		if isEnum && released[schema] && !baseline[line] {
			added = append(added, line)
		}
	}
	return added
}

// responseWalker records the responses of an OpenAPI document, and the components that they refer to.
type responseWalker struct {
	root    map[string]any
	found   surface
	visited map[string]bool // by $ref
}

func (w responseWalker) walk(at string, value any, inResponse bool) {
	switch value := value.(type) {
	case map[string]any:
		for name, v := range value {
			w.walk(at+"."+name, v, inResponse || name == "responses")
		}
	case []any:
		for _, v := range value {
			w.walk(at, v, inResponse)
		}
	case string:
		if !inResponse {
			return
		}
		w.found.addOpenAPI(at, value)
		if strings.HasSuffix(at, ".$ref") {
			w.followReference(value)
		}
	}
}

func (w responseWalker) followReference(ref string) {
	if w.visited[ref] {
		return
	}
	w.visited[ref] = true
	path := strings.Split(strings.TrimPrefix(ref, "#/"), "/")
	target := w.root
	for _, name := range path {
		target, _ = target[name].(map[string]any)
	}
	w.walk("openapi."+strings.Join(path, "."), target, true)
}
