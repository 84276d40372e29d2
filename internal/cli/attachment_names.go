package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"
)

// fileFinder finds the files whose names are stored in another Unicode normal form. A Mac may write ö as o and a
// combining mark, which looks the same.
type fileFinder struct {
	root *os.Root
	// folders maps a folder to its names, by their looseName with and without the extension. A folder is listed when it
	// first lacks a name.
	folders map[string]map[string][]string
}

// find returns the stored spelling of a path.
func (f *fileFinder) find(path string) (string, error) {
	_, missing := f.root.Stat(path)
	if !errors.Is(missing, fs.ErrNotExist) || path == "." {
		return path, missing
	}
	folder, err := f.find(filepath.Dir(path))
	if err != nil {
		return "", err
	}
	name := filepath.Base(path)
	similar := f.listFolder(folder)[looseName(name)]
	if slices.Contains(similar, name) { // only the folder was spelled differently
		return filepath.Join(folder, name), nil
	}
	same := slices.DeleteFunc(slices.Clone(similar), func(s string) bool { return norm.NFC.String(s) != norm.NFC.String(name) })
	switch {
	case len(same) == 1:
		return filepath.Join(folder, same[0]), nil
	case len(same) > 1:
		return "", errors.New("several files have this name in different Unicode forms; keep only one")
	case len(similar) > 0:
		return "", fmt.Errorf("no such file; did you mean %q?", filepath.Join(folder, similar[0]))
	}
	return "", missing
}

func (f *fileFinder) listFolder(folder string) map[string][]string {
	if names, ok := f.folders[folder]; ok {
		return names
	}
	names := map[string][]string{}
	f.folders[folder] = names
	if info, err := f.root.Stat(folder); err != nil || !info.IsDir() { // opening a named pipe would block
		return names
	}
	entries, _ := fs.ReadDir(f.root.FS(), filepath.ToSlash(folder)) // after an error, the file is reported as missing
	for _, entry := range entries {
		name := entry.Name()
		for _, key := range slices.Compact([]string{looseName(name), looseName(strings.TrimSuffix(name, filepath.Ext(name)))}) {
			names[key] = append(names[key], name)
		}
	}
	return names
}

// looseName removes case, accents and spaces. It tolerates no typos, because the neighbor of 1002.pdf is another
// person's statement.
func looseName(name string) string {
	return strings.Map(func(r rune) rune {
		if unicode.Is(unicode.Mn, r) || unicode.IsSpace(r) {
			return -1
		}
		return unicode.ToLower(r)
	}, norm.NFD.String(name))
}
