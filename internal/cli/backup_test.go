package cli

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// syncRecorder records the size of a file at each sync.
type syncRecorder struct {
	*os.File
	sizes []int64
}

func (f *syncRecorder) Sync() error {
	info, err := f.Stat()
	if err != nil {
		return err
	}
	f.sizes = append(f.sizes, info.Size())
	return f.File.Sync()
}

func TestBackupWriter_SyncsEachChunkOfARegularFile(t *testing.T) {
	t.Parallel()
	const pageSize, size = 4096, 5 * backupChunk / 2
	for name, want := range map[string][]int64{
		filepath.Join(t.TempDir(), "backup"): {backupChunk, 2 * backupChunk, size},
		os.DevNull:                           nil, // like a pipe, it cannot be synced
	} {
		file, err := os.Create(name)
		if err != nil {
			t.Fatal(err)
		}
		defer file.Close()
		recorder := &syncRecorder{File: file}
		w := newBackupWriter(recorder)
		for range size / pageSize {
			_, _ = w.Write(make([]byte, pageSize)) // Flush returns the error
		}
		if err := w.Flush(); err != nil || !slices.Equal(recorder.sizes, want) {
			t.Errorf("%s: synced at %v with error %v, want %v", name, recorder.sizes, err, want)
		}
	}
}
