package initial

import (
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/notifier/notifier/examples"
)

// File is a file to be created.
type File struct {
	// Name is a slash-separated path relative to the installation's directory.
	Name    string
	Content []byte
	// Secret files are readable only by their owner.
	Secret bool
}

// plain holds a login code that is sent by email, for a project without push and SMS accounts.
//
//go:embed plain
var plain embed.FS

// ProjectExamples returns the policies and templates of a new project, which cover both orders. Unless
// simulated is set, they use only email and webhooks, which need no provider sign-up.
func ProjectExamples(simulated bool) ([]File, error) {
	types := []string{"payment_event", "weekly_digest", "receipt", "_shared"}
	if simulated {
		return Examples(append(types, "order_shipped", "login_code")...)
	}
	files, err := Examples(types...)
	if err != nil {
		return nil, err
	}
	root, err := fs.Sub(plain, "plain")
	if err != nil {
		return nil, err
	}
	loginCode, err := readTypes(root, "login_code")
	return append(files, loginCode...), err
}

// Examples returns the policies and templates of the given example types.
func Examples(types ...string) ([]File, error) { return readTypes(examples.Files(), types...) }

func readTypes(root fs.FS, types ...string) ([]File, error) {
	var files []File
	err := fs.WalkDir(root, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		folder, rest, _ := strings.Cut(name, "/")
		typ, _, _ := strings.Cut(rest, "/")
		if folder == examples.Policies {
			typ = strings.TrimSuffix(rest, path.Ext(rest))
		}
		if !slices.Contains(types, typ) {
			return nil
		}
		content, err := fs.ReadFile(root, name)
		files = append(files, File{Name: name, Content: content})
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("read the examples to copy: %w", err)
	}
	return files, nil
}

// RefuseExisting returns an error that lists the files that already exist in dir, if there are any.
func RefuseExisting(dir string, files []File) error {
	var there []string
	for _, file := range files {
		if _, err := os.Lstat(filepath.Join(dir, file.Name)); !errors.Is(err, fs.ErrNotExist) {
			there = append(there, file.Name)
		}
	}
	if len(there) == 0 {
		return nil
	}
	return fmt.Errorf("%s: these files already exist: %s; nothing was written: choose another directory, or remove the files", dir, strings.Join(there, ", "))
}

// Write creates the file in dir. It never overwrites an existing file.
func (f File) Write(dir string) error {
	name := filepath.Join(dir, f.Name)
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return fmt.Errorf("create the directory for %s: %w", name, err)
	}
	mode := fs.FileMode(0o644)
	if f.Secret {
		mode = 0o600
	}
	w, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return fmt.Errorf("make %s: %w", name, err)
	}
	_, err = w.Write(f.Content)
	if err := errors.Join(err, w.Close()); err != nil {
		return fmt.Errorf("write %s: %w", name, err)
	}
	return nil
}
