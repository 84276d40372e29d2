package config

import (
	"crypto/sha256"
	"io"
	"io/fs"
	"os"
	"strconv"
	"strings"
)

// Digest identifies the content of a file, or the settings of an account.
type Digest [sha256.Size]byte

// stamp is the metadata that changes when a file is written or replaced. The zero value is a missing file.
type stamp struct {
	device, inode uint64
	size          int64
	// modified and changed are mtime and ctime, in nanoseconds. Unlike mtime, ctime cannot be set back.
	modified, changed int64
	isRegular, isDir  bool
}

// snapshot holds the state of the files and directories that a project was loaded from, by path. It
// includes those that were missing.
//
// Comparing content by path works on any file system, and detects replaced symbolic links such
// as ..data in a Kubernetes volume, which leave the configured paths untouched.
type snapshot map[string]fileState

// fileState is the digest of a file or directory, and its stamp from before it was read.
type fileState struct {
	stamp  stamp
	digest Digest
}

// record adds a path. Call it before reading the path, so that no later change is missed.
func (s snapshot) record(path string) {
	if s.lacks(path) {
		before, _ := readStamp(path)
		s[path] = fileState{before, digestPath(path)}
	}
}

// add is like record for a path whose state is known.
func (s snapshot) add(path string, state fileState) {
	if s.lacks(path) {
		s[path] = state
	}
}

// lacks reports whether path has yet to be recorded. A nil snapshot records nothing.
func (s snapshot) lacks(path string) bool {
	_, ok := s[path]
	return !ok && path != "" && s != nil
}

// isCurrent reports whether no file has been replaced or changed. Unlike a Watcher, it can miss a second write to a
// file within one tick of the file system's clock.
func (s snapshot) isCurrent() bool {
	for path, recorded := range s {
		now, ok := readStamp(path)
		mayDiffer := !ok || now != recorded.stamp
		if mayDiffer && digestPath(path) != recorded.digest {
			return false
		}
	}
	return true
}

// digestPath hashes a file's content or a directory's visible names. It returns zero for anything
// unreadable, and for pipes and devices, whose data it would consume.
func digestPath(path string) Digest {
	info, err := os.Stat(path)
	switch {
	case err == nil && info.IsDir():
		return digestNames(os.ReadDir(path))
	case err == nil && info.Mode().IsRegular():
		return digestFile(path)
	default:
		return Digest{}
	}
}

func digestFile(path string) Digest {
	f, err := os.Open(path)
	if err != nil {
		return Digest{}
	}
	defer f.Close()
	h := sha256.New()
	// io.Copy would allocate 32 KiB for each file, as would File.WriteTo.
	if _, err := io.CopyBuffer(h, struct{ io.Reader }{f}, make([]byte, 4<<10)); err != nil {
		return Digest{}
	}
	return Digest(h.Sum(nil))
}

// digestContent returns the digest for the results of os.ReadFile.
func digestContent(content []byte, err error) Digest {
	if err != nil {
		return Digest{}
	}
	return sha256.Sum256(content)
}

// digestNames returns the digest for the results of os.ReadDir.
func digestNames(entries []fs.DirEntry, err error) Digest {
	var names []byte
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), ".") {
			names = strconv.AppendQuote(names, e.Name())
		}
	}
	return digestContent(names, err)
}
