package addresslist

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
)

// File is an import file that can be read several times, with the same content each time.
type File interface {
	io.ReaderAt
	io.Closer
}

// Open opens a file for Reader.Read. It copies a pipe to a temporary file, or to memory if it cannot create one, as in a
// read-only container.
func Open(name string) (File, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	info, err := f.Stat()
	if err == nil && info.Mode().IsRegular() {
		return &regularFile{f, info}, nil
	}
	defer f.Close()
	copied, err := os.CreateTemp("", "notifier-import-")
	if err != nil {
		content, err := io.ReadAll(f)
		return memoryFile{bytes.NewReader(content)}, err
	}
	// Removing the name at once leaves no addresses behind if the command is killed. Windows must close the file first.
	_ = os.Remove(copied.Name())
	temporary := temporaryFile{copied}
	if _, err := io.Copy(copied, f); err != nil {
		return nil, errors.Join(fmt.Errorf("copy %s to a temporary file: %w", name, err), temporary.Close())
	}
	return temporary, nil
}

var errChanged = errors.New("the file changed while it was being read")

// regularFile fails once the file has changed, so that an import sends only the rows that it has validated.
type regularFile struct {
	file   *os.File
	opened fs.FileInfo
}

func (f *regularFile) ReadAt(p []byte, offset int64) (int, error) {
	n, readErr := f.file.ReadAt(p, offset)
	now, err := f.file.Stat()
	if err != nil {
		return 0, err
	}
	if now.Size() != f.opened.Size() || !now.ModTime().Equal(f.opened.ModTime()) {
		return 0, errChanged
	}
	return n, readErr
}

func (f *regularFile) Close() error { return f.file.Close() }

type temporaryFile struct{ *os.File }

func (f temporaryFile) Close() error {
	defer os.Remove(f.Name())
	return f.File.Close()
}

type memoryFile struct{ *bytes.Reader }

func (memoryFile) Close() error { return nil }
