package sqlite

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// removeKilledRestore removes the files that a killed restore left beside the ledger, which the caller has locked. The work
// directory goes last, because its copy is the only sign that links may remain.
func removeKilledRestore(ledger string) error {
	workDir := ledger + workDirSuffix
	if !isMissing(filepath.Join(workDir, stagedName)) { // the copy may not have been installed
		if err := removeKeptLinks(ledger); err != nil {
			return err
		}
	}
	return os.RemoveAll(workDir)
}

// removeKeptLinks removes each kept ledger that is a hard link to the live one. Its log becomes stale when a server starts,
// and opening the kept ledger would then write that log's pages into the live one.
func removeKeptLinks(ledger string) error {
	if isMissing(ledger) {
		return nil
	}
	dir := filepath.Dir(ledger)
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		if entry.IsDir() && strings.HasPrefix(entry.Name(), keptPrefix) {
			err = errors.Join(err, removeLinksIn(filepath.Join(dir, entry.Name()), ledger))
		}
	}
	return err
}

// removeLinksIn cleans one kept directory. It removes only links to live files, because any other file may be the only copy.
func removeLinksIn(keptIn, ledger string) error {
	if linked, err := isHardLink(filepath.Join(keptIn, filepath.Base(ledger)), ledger); !linked {
		return err
	}
	// The ledger's link goes last, so that an interrupted removal is repeated.
	for _, live := range append(sidecarsOf(ledger), ledger) {
		kept := filepath.Join(keptIn, filepath.Base(live))
		linked, err := isHardLink(kept, live)
		if linked {
			err = os.Remove(kept)
		}
		if err != nil {
			return err
		}
	}
	_ = os.Remove(keptIn) // fails if other files remain
	return nil
}

// isHardLink reports whether both paths exist and name the same file.
func isHardLink(a, b string) (bool, error) {
	var files [2]fs.FileInfo
	for i, path := range []string{a, b} {
		var err error
		if files[i], err = os.Lstat(path); errors.Is(err, fs.ErrNotExist) {
			return false, nil
		} else if err != nil {
			return false, err
		}
	}
	return os.SameFile(files[0], files[1]), nil
}
