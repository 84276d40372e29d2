package cli

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"go.yaml.in/yaml/v3"

	"github.com/notifier/notifier/internal/testkit"
)

func TestInit_FilesMatchTheSchemasInTheirModelines(t *testing.T) {
	t.Parallel()
	for _, args := range [][]string{{"init"}, {"init", "-simulated"}, {"init", "-smtp", "smtp://127.0.0.1:25", "-from", "a@example.com"}} {
		dir := t.TempDir()
		newCLI(t, nil).mustRun(append(args, dir)...)
		err := filepath.WalkDir(dir, func(file string, _ fs.DirEntry, err error) error {
			if err != nil || filepath.Ext(file) != ".yaml" {
				return err
			}
			text, err := os.ReadFile(file)
			if err != nil {
				return err
			}
			line, _, _ := strings.Cut(string(text), "\n")
			relative := strings.TrimPrefix(line, "# yaml-language-server: $schema=")
			schema, err := jsonschema.NewCompiler().Compile(filepath.Join(filepath.Dir(file), relative))
			if err != nil {
				return err
			}
			var v any
			if err := yaml.Unmarshal(text, &v); err != nil {
				return err
			}
			return schema.Validate(v)
		})
		if err != nil {
			t.Errorf("%v: %v", args, err)
		}
	}
}

func TestInit_SchemasUpdatesOnlySchemas(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	testkit.WriteFiles(t, dir, map[string]string{configName: "mine", "schemas/policy.json": "mine", "schemas/notifier-policy.json": "old"})
	newCLI(t, nil).mustRun("init", "-schemas", dir)
	for name, want := range map[string]string{configName: "mine", "schemas/policy.json": "mine", "schemas/notifier-policy.json": "{"} {
		if got, err := os.ReadFile(filepath.Join(dir, name)); err != nil || !strings.HasPrefix(string(got), want) {
			t.Errorf("%s: got %q, %v; want the prefix %q", name, got, err, want)
		}
	}
	if _, stderr, code := newCLI(t, nil).run("init", "-schemas", "-simulated", dir); code != 2 {
		t.Errorf("conflicting flags: got exit code %d, %s", code, stderr)
	}
}
