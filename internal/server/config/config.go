// Package config reads what an installation says: notifier.yaml with the accounts
// of its channels, and the policies and templates beside it. It checks each part by
// itself and the parts against each other, and finds every mistake in one go.
//
// It sends nothing and opens no store.
package config

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/notifier/notifier/api"
	"github.com/notifier/notifier/internal/engine/allowlist"
	"github.com/notifier/notifier/strictyaml"
)

// FileName is the configuration that is read when no other is named.
const FileName = "notifier.yaml"

// File is notifier.yaml as it is written, laid over the defaults. The
// fields of type any are read so that they can be refused by name.
type File struct {
	Listen struct {
		HTTP string `yaml:"http"`
		GRPC string `yaml:"grpc"`
		// Admin is for the dashboard and the metrics; empty: they are served at HTTP.
		Admin string `yaml:"admin"`
	} `yaml:"listen"`
	TLS       TLSFiles `yaml:"tls"`
	PublicURL string   `yaml:"public_url"`
	Ledger    string   `yaml:"ledger"`
	Claims    string   `yaml:"claims"`
	// AcceptedSettings are settings of Postgres and Redis that are no alarm as they are.
	AcceptedSettings []string `yaml:"accepted_settings"`
	// PoliciesDir and TemplatesDir are the folders of both.
	PoliciesDir  string `yaml:"policies"`
	TemplatesDir string `yaml:"templates"`
	Retention    struct {
		Content string `yaml:"content" empty:"ignore"`
		Records string `yaml:"records"`
	} `yaml:"retention"`
	SealKeys any      `yaml:"seal_keys"`
	Only     []string `yaml:"only" empty:"ignore"`
	Channels Channels `yaml:"channels"`
	// Region is the name of this installation among Regions. Both are optional.
	Region  string            `yaml:"region"`
	Regions map[string]Region `yaml:"regions"`
	// Tenants are by their names.
	Tenants map[string]Tenant `yaml:"tenants"`
	APIKeys []api.Key         `yaml:"api_keys"`
	Log     struct {
		Level  string `yaml:"level"`
		Format string `yaml:"format"`
	} `yaml:"log"`
	// Watch reloads the project when one of its files changes.
	Watch bool `yaml:"watch"`
}

// builtIn is what holds where the file says nothing: all of it embedded, on loopback.
func builtIn() *File {
	c := &File{Ledger: "sqlite:notifier.db", Claims: "memory", PoliciesDir: "policies", TemplatesDir: "templates"}
	c.Listen.HTTP = "127.0.0.1:8080"
	c.Log.Level, c.Log.Format = "info", "json"
	return c
}

// Settings are the configuration, checked and with every path ready to be opened.
type Settings struct {
	*File
	// Source is the file that they were read from; empty: there is none, and the defaults hold.
	Source string
	// LedgerFile is the path of the SQLite file; empty: the ledger is in Postgres.
	LedgerFile string
	// Allowlist is the parsed form of Only.
	Allowlist allowlist.List
	// RecordsKept and ContentKept are the retention periods. Zero means no limit.
	RecordsKept, ContentKept time.Duration

	doc *strictyaml.Document
	// unread says that the file is no YAML: what it would have held is not known.
	unread  bool
	secrets []string
	// files records what was read. retiredFiles records what earlier loads read, because an
	// account that a reload removed stays open until the restart.
	files, retiredFiles snapshot
	// reloading is true if the settings were read for a running server.
	reloading bool
}

// Read reads a configuration, without policies and templates, and returns every
// problem in it. A file that is not there is an error if it is required, and
// otherwise means that the defaults hold.
func Read(file string, required bool, getenv func(string) string) (*Settings, []strictyaml.Problem, error) {
	return read(Sources{File: file, Required: required}, getenv)
}

func read(from Sources, getenv func(string) string) (*Settings, []strictyaml.Problem, error) {
	file, required := from.File, from.Required
	files := snapshot{}
	src, err := disk{files}.ReadFile(file)
	missing := errors.Is(err, fs.ErrNotExist)
	switch {
	case missing && required && misnamed(file) != "":
		return nil, nil, fmt.Errorf("configuration file %s not found, but %s exists: rename it or pass it with -config", file, misnamed(file))
	case missing && required:
		return nil, nil, fmt.Errorf(`configuration file %s not found: pass another path with -config, or run "notifier init %s"`, file, filepath.Dir(file))
	case err != nil && !missing:
		return nil, nil, fmt.Errorf("read the configuration: %w", err)
	}
	c := &Settings{File: builtIn(), Source: file, files: files, reloading: from.reloading}
	if missing {
		c.Source = ""
	}
	var problems []strictyaml.Problem
	c.doc, problems = strictyaml.Decode(file, src, c.File)
	c.unread = c.doc.Empty() && len(problems) > 0
	e := &expander{doc: c.doc, dir: filepath.Dir(file), getenv: getenv, files: files}
	e.walk(reflect.ValueOf(c.File).Elem(), nil)
	c.secrets = e.secrets
	c.PoliciesDir, c.TemplatesDir = e.path(c.PoliciesDir), e.path(c.TemplatesDir)
	if name, ok := strings.CutPrefix(c.Ledger, "sqlite:"); ok && name != "" {
		c.LedgerFile = e.path(name)
	}
	problems = append(problems, e.problems...)
	for _, p := range c.check() {
		// What a wrong reference left empty is not reported a second time.
		if !slices.ContainsFunc(e.problems, func(q strictyaml.Problem) bool { return q.Line == p.Line }) {
			problems = append(problems, p)
		}
	}
	for i := range problems {
		problems[i].Message = redact(c.secrets, problems[i].Message)
	}
	return c, strictyaml.Sort(problems), nil
}
