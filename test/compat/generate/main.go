// Command generate records a release's Go API as a file that uses every exported name,
// field and method, and implements every exported interface. Later releases must compile it.
//
// Run it at the root of a checkout of the release, with the release's version:
//
//	go run ./test/compat/generate 1.2.3
//
// It writes test/compat/latest/exported_GOOS.go, because some names depend on the
// operating system. It fails if the release exports a new array.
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
	"regexp"
	"runtime"
	"strings"
)

func main() {
	if len(os.Args) != 2 || !regexp.MustCompile(`^\d+\.\d+\.\d+$`).MatchString(os.Args[1]) {
		fmt.Fprintln(os.Stderr, "usage: go run ./test/compat/generate VERSION, at the root of the module; VERSION is a number such as 1.2.3")
		os.Exit(2)
	}
	if err := generate(os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, "generate:", err)
		os.Exit(1)
	}
}

func generate(release string) error {
	packages, err := loadPackages()
	if err != nil {
		return err
	}
	if err := rejectNewArrays(packages); err != nil {
		return err
	}
	text, err := format.Source(renderFile(release, packages))
	if err != nil {
		return fmt.Errorf("format the generated file: %w", err)
	}
	dir := filepath.Join("test", "compat", "latest")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, "exported_"+runtime.GOOS+".go"), text, 0o644)
}

// listedPackage is one entry of "go list -json".
type listedPackage struct {
	ImportPath, Name, Export string
	GoFiles                  []string
	Module                   *struct {
		Path string
		Main bool
	}
}

// loadPackages returns this module's importable packages, from the compiler's export data.
func loadPackages() ([]*types.Package, error) {
	// -e tolerates a previously generated file that no longer compiles. Any other broken
	// package fails when it is imported.
	cmd := exec.Command("go", "list", "-e", "-export", "-deps", "-json=ImportPath,Name,Export,GoFiles,Module", "./...")
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("list the packages: %w", err)
	}
	exports := map[string]string{}
	var ours []string
	for dec := json.NewDecoder(bytes.NewReader(out)); ; {
		var p listedPackage
		if err := dec.Decode(&p); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return nil, fmt.Errorf("read the list of packages: %w", err)
		}
		exports[p.ImportPath] = p.Export
		if p.Module != nil && p.Module.Main && p.Name != "main" && len(p.GoFiles) > 0 && !isInternal(p.ImportPath) && !strings.HasPrefix(p.ImportPath, p.Module.Path+"/test/compat/") {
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
