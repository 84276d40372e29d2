package config

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/notifier/notifier/internal/text/strictyaml"
	"github.com/notifier/notifier/internal/text/textfile"
)

// missingFileProblem reports a missing configuration file once, instead of a missing account for
// every policy.
func missingFileProblem(file string) strictyaml.Problem {
	if other := findMisnamed(file); other != "" {
		return strictyaml.Problem{File: other, Line: 1,
			Message: fmt.Sprintf("file ignored: the configuration file must be named %s; rename it or pass it with -config", filepath.Base(file))}
	}
	return strictyaml.Problem{File: file, Line: 1,
		Message: `configuration file not found, so no provider accounts are defined; create it or pass another path with -config ("notifier init DIR" creates one in a new directory)`}
}

// findMisnamed returns a file with the same name but another extension, such as .yml, or "" if
// there is none.
func findMisnamed(file string) string {
	dir, name := filepath.Split(file)
	entries, err := os.ReadDir(filepath.Clean(dir))
	if err != nil {
		return ""
	}
	stem := strings.TrimSuffix(name, filepath.Ext(name)) + "."
	for _, e := range entries {
		if len(e.Name()) > len(stem) && strings.EqualFold(e.Name()[:len(stem)], stem) && textfile.Misnamed(e.Name()) {
			return filepath.Join(dir, e.Name())
		}
	}
	return ""
}
