package config

import (
	"io/fs"
	"os"
)

// disk is the file system under the names that people type: absolute, or
// relative to where they are, ".." included. os.DirFS knows neither, and names
// in messages must be the ones that were typed.
type disk struct{ read snapshot }

// Open opens a file.
func (d disk) Open(name string) (fs.File, error) {
	d.read.record(name)
	return os.Open(name)
}

// ReadFile reads a file.
func (d disk) ReadFile(name string) ([]byte, error) {
	d.read.record(name)
	return os.ReadFile(name)
}

// ReadDir lists a folder.
func (d disk) ReadDir(name string) ([]fs.DirEntry, error) {
	d.read.record(name)
	return os.ReadDir(name)
}
