// Command generate writes down what a release exports to Go programs: a file
// that uses every exported name, field and method, and that implements every
// exported interface. Later releases must compile it.
//
// Run it at the root of a checkout of the release, whose name must be a Go
// identifier, such as v2 or aa7d601:
//
//	go run ./test/compat/generate NAME
//
// It writes compat/NAME/exported_linux.go, or that of another system: some names
// exist on one system only.
package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"go/format"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
)

func main() {
	if len(os.Args) != 2 || !token.IsIdentifier(os.Args[1]) {
		fmt.Fprintln(os.Stderr, "usage: go run ./test/compat/generate NAME, at the root of the module; NAME is a Go identifier")
		os.Exit(2)
	}
	if err := generate(os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, "generate:", err)
		os.Exit(1)
	}
}

func generate(release string) error {
	packages, err := load()
	if err != nil {
		return err
	}
	text, err := format.Source(write(release, packages))
	if err != nil {
		return fmt.Errorf("format the generated file: %w", err)
	}
	dir := filepath.Join("compat", release)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, "exported_"+runtime.GOOS+".go"), text, 0o644)
}

// listed is what "go list" says of a package.
type listed struct {
	ImportPath, Name, Export string
	GoFiles                  []string
	Module                   *struct {
		Path string
		Main bool
	}
}

// load returns the packages of this module that programs can import, in the
// order of their paths. Their types come from the compiler's export data.
func load() ([]*types.Package, error) {
	// With -e, since what an earlier run wrote may not compile; what of the others
	// does not cannot be imported.
	cmd := exec.Command("go", "list", "-e", "-export", "-deps", "-json=ImportPath,Name,Export,GoFiles,Module", "./...")
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("list the packages: %w", err)
	}
	exports := map[string]string{}
	var ours []string
	for dec := json.NewDecoder(bytes.NewReader(out)); ; {
		var p listed
		if err := dec.Decode(&p); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return nil, fmt.Errorf("read the list of packages: %w", err)
		}
		exports[p.ImportPath] = p.Export
		if p.Module != nil && p.Module.Main && p.Name != "main" && len(p.GoFiles) > 0 && !isInternal(p.ImportPath) && !strings.HasPrefix(p.ImportPath, p.Module.Path+"/compat/") {
			ours = append(ours, p.ImportPath)
		}
	}
	from := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) })
	return importAll(from, ours)
}

// isInternal reports whether other modules are barred from importing path.
func isInternal(path string) bool { return strings.Contains(path+"/", "/internal/") }

func importAll(from types.Importer, paths []string) ([]*types.Package, error) {
	packages := make([]*types.Package, len(paths))
	for i, path := range paths {
		var err error
		if packages[i], err = from.Import(path); err != nil {
			return nil, fmt.Errorf("import %s: %w", path, err)
		}
	}
	return packages, nil
}
