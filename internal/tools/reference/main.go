// Reference writes the generated pages of docs/reference and the wire types of the packages in sdk/ from their
// definitions. "make generate" runs it.
package main

//go:generate go run . ../../..

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// pageDir is the directory of the pages, relative to the repository's root.
const pageDir = "docs/reference"

// pages returns the functions that build the pages. Each receives the repository's files.
func pages() []func(repo fs.FS) (*page, error) {
	return []func(fs.FS) (*page, error){
		settingsPage, policyFieldsPage, templateFieldsPage, apiFieldsPage, commandsPage, alertsPage, metricsPage, reasonsPage,
	}
}

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "reference:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) != 1 {
		return errors.New("usage: reference REPOSITORY")
	}
	root := args[0]
	for _, build := range pages() {
		p, err := build(os.DirFS(root))
		if err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(root, pageDir, p.name), []byte(p.String()), 0o644); err != nil {
			return err
		}
	}
	for _, l := range languages() {
		text, err := l.wireTypes(os.DirFS(root))
		if err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(root, l.file), []byte(text), 0o644); err != nil {
			return err
		}
	}
	return nil
}
