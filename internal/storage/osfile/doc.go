// Package osfile has the file operations that differ between operating systems. On Windows, a lock covers one byte at the
// given offset. Elsewhere, it covers the file.
package osfile
