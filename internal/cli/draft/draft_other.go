//go:build !unix

package draft

import (
	"context"
	"io/fs"
	"os"
)

// lock does nothing, because Windows refuses to delete a draft that another process has open.
func lock(context.Context, *os.File) error { return nil }

// KeepAccess gives the draft the mode of the file that it will replace.
func (f *File) KeepAccess(of fs.FileInfo) error { return f.Chmod(of.Mode().Perm()) }
