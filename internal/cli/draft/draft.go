// Package draft writes files that get their name only when they are complete and durable.
package draft

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
)

// File is a private, hidden file that one process has locked.
type File struct {
	*os.File
	committed bool
}

// Begin creates the draft for a path. It waits while another process has one, and deletes one that a killed process has
// left. The caller must call Discard.
func Begin(ctx context.Context, path string) (*File, error) {
	name := filepath.Join(filepath.Dir(path), "."+filepath.Base(path)+".partial")
	for {
		f, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
		isNew := err == nil
		if errors.Is(err, fs.ErrExist) {
			if f, err = openExisting(name); errors.Is(err, fs.ErrNotExist) {
				continue
			}
		}
		if err != nil {
			return nil, fmt.Errorf("write %s: %w", path, err)
		}
		if err := lock(ctx, f); err != nil {
			return nil, errors.Join(fmt.Errorf("lock %s: %w", name, err), f.Close())
		}
		opened, _ := f.Stat()
		named, _ := os.Lstat(name)
		isCurrent := os.SameFile(opened, named) // false if either is nil
		if isCurrent && isNew {
			return &File{File: f}, nil
		}
		if isCurrent {
			err = os.Remove(name)
		}
		if err := errors.Join(err, f.Close()); err != nil {
			return nil, err
		}
	}
}

func openExisting(name string) (*os.File, error) {
	if info, err := os.Lstat(name); err == nil && !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not a regular file: remove it", name)
	}
	return os.OpenFile(name, os.O_RDWR, 0)
}

// Commit gives the draft a name in its directory, and replaces any file with that name.
func (f *File) Commit(path string) error {
	if err := f.Sync(); err != nil {
		return err
	}
	if runtime.GOOS == "windows" { // it can neither rename an open file nor sync a directory
		return errors.Join(f.Close(), os.Rename(f.Name(), path))
	}
	if err := os.Rename(f.Name(), path); err != nil {
		return err
	}
	f.committed = true
	dir, err := os.Open(filepath.Dir(path))
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

// Discard deletes the draft unless it was committed, and releases its lock.
func (f *File) Discard() {
	if !f.committed {
		_ = os.Remove(f.Name()) // otherwise, the next draft does
	}
	_ = f.Close() // Commit has synced it
}

// EnsureDir creates a private directory unless it exists. It does not create the parents, which may be an unmounted volume.
func EnsureDir(dir string) error {
	err := os.Mkdir(dir, 0o700)
	switch {
	case errors.Is(err, fs.ErrExist):
		return nil
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("mount or create the directory %s first: %w", filepath.Dir(filepath.Clean(dir)), err)
	}
	return err
}
