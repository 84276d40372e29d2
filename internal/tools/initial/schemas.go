package initial

import (
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/notifier/notifier/examples"
	"github.com/notifier/notifier/internal/tools/schema"
)

const schemaDir = "schemas"

// schemaFile returns a schema's path within a project. The prefix avoids collisions
// with an application's own schemas.
func schemaFile(name string) string { return schemaDir + "/notifier-" + name + ".json" }

// WriteSchemas writes the JSON Schemas into the project in dir, replacing those of an
// earlier version, and returns their paths.
func WriteSchemas(dir string) ([]string, error) {
	schemas, err := schema.Generate()
	if err != nil {
		return nil, err
	}
	if err := os.MkdirAll(filepath.Join(dir, schemaDir), 0o755); err != nil {
		return nil, fmt.Errorf("write schemas: %w", err)
	}
	var written []string
	for _, name := range slices.Sorted(maps.Keys(schemas)) {
		file := filepath.Join(dir, schemaFile(name))
		if err := os.WriteFile(file, schemas[name], 0o644); err != nil {
			return nil, fmt.Errorf("write schemas: %w", err)
		}
		written = append(written, file)
	}
	return written, nil
}

// WithModeline returns f with a first line that points editors to its schema. f must be
// the configuration or an example. Files other than YAML, such as layouts, are unchanged.
func (f File) WithModeline() File {
	if path.Ext(f.Name) != ".yaml" {
		return f
	}
	name := "config"
	switch folder, _, _ := strings.Cut(f.Name, "/"); folder {
	case examples.Policies:
		name = "policy"
	case examples.Templates:
		name = strings.TrimSuffix(path.Base(f.Name), ".yaml")
	}
	root := strings.Repeat("../", strings.Count(f.Name, "/"))
	f.Content = fmt.Appendf(nil, "# yaml-language-server: $schema=%s%s\n%s", root, schemaFile(name), f.Content)
	return f
}
