package config

import (
	"errors"
	"io/fs"
	"os"

	"github.com/notifier/notifier/internal/text/safetemplate"
)

// disk is a file system that records each path it reads. Unlike os.DirFS, it accepts absolute
// paths and "..", so that errors show paths as the user wrote them.
type disk struct {
	read  snapshot
	pacer *pacer
}

// Open implements fs.FS.
func (d disk) Open(name string) (fs.File, error) {
	d.read.record(name)
	return os.Open(name)
}

// Stat implements fs.StatFS. It leaves a file that a template can include to ReadFile, which would otherwise read it a
// second time. If no template does, only its name matters, and that is in the digest of its directory.
func (d disk) Stat(name string) (fs.FileInfo, error) {
	info, err := os.Stat(name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		d.read.add(name, fileState{})
	case err != nil || !info.Mode().IsRegular() || info.Size() > safetemplate.MaxOutput:
		d.read.record(name)
		return os.Stat(name)
	}
	return info, err
}

// ReadFile implements fs.ReadFileFS.
func (d disk) ReadFile(name string) ([]byte, error) {
	d.pacer.pause()
	before, _ := readStamp(name)
	if !before.isRegular {
		d.read.record(name)
	}
	content, err := os.ReadFile(name)
	d.read.add(name, fileState{before, digestContent(content, err)})
	return content, err
}

// ReadDir implements fs.ReadDirFS.
func (d disk) ReadDir(name string) ([]fs.DirEntry, error) {
	before, _ := readStamp(name)
	if !before.isDir {
		d.read.record(name)
	}
	entries, err := os.ReadDir(name)
	d.read.add(name, fileState{before, digestNames(entries, err)})
	return entries, err
}
