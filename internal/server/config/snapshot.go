package config

import (
	"crypto/sha256"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"strings"
)

// Digest identifies the content of a file, or the settings of an account.
type Digest [sha256.Size]byte

// snapshot maps the files and directories that a project was loaded from to their digests. It
// includes those that were missing.
//
// Comparing content by path works on any file system, and detects replaced symbolic links such
// as ..data in a Kubernetes volume, which leave the configured paths untouched.
type snapshot map[string]Digest

// record adds a path. Call it before reading the path, so that no later change is missed.
func (s snapshot) record(path string) {
	if _, ok := s[path]; !ok && path != "" {
		s[path] = digestPath(path)
	}
}

// rescan returns the current state of the same paths.
func (s snapshot) rescan() snapshot {
	now := make(snapshot, len(s))
	for path := range s {
		now.record(path)
	}
	return now
}

func (s snapshot) equal(other snapshot) bool { return maps.Equal(s, other) }

// digestPath hashes a file's content or a directory's visible names. It returns zero for anything
// unreadable, and for pipes and devices, whose data it would consume.
func digestPath(path string) Digest {
	info, err := os.Stat(path)
	if err != nil || !info.IsDir() && !info.Mode().IsRegular() {
		return Digest{}
	}
	h, write := sha256.New(), copyFileContent
	if info.IsDir() {
		write = writeVisibleFileNames
	}
	if write(h, path) != nil {
		return Digest{}
	}
	return Digest(h.Sum(nil))
}

func copyFileContent(w io.Writer, file string) error {
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = io.Copy(w, f)
	return err
}

func writeVisibleFileNames(w io.Writer, dir string) error {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), ".") {
			fmt.Fprintf(w, "%q", e.Name())
		}
	}
	return err
}

// disk is a file system that records each path it reads. Unlike os.DirFS, it accepts absolute
// paths and "..", so that errors show paths as the user wrote them.
type disk struct{ read snapshot }

// Open implements fs.FS.
func (d disk) Open(name string) (fs.File, error) {
	d.read.record(name)
	return os.Open(name)
}

// ReadFile implements fs.ReadFileFS.
func (d disk) ReadFile(name string) ([]byte, error) {
	d.read.record(name)
	return os.ReadFile(name)
}

// ReadDir implements fs.ReadDirFS.
func (d disk) ReadDir(name string) ([]fs.DirEntry, error) {
	d.read.record(name)
	return os.ReadDir(name)
}
