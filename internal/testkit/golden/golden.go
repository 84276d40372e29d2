// Package golden tests file loaders against txtar archives of invalid projects.
package golden

import (
	"flag"
	"io/fs"
	"os"
	"path"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/tools/txtar"

	"github.com/notifier/notifier/internal/text/strictyaml"
)

var update = flag.Bool("update", false, "rewrite the expected problems in txtar archives")

// rawByte matches the escape that lets an archive contain invalid UTF-8, such as <0xE9>.
var rawByte = regexp.MustCompile(`<0x[0-9A-F]{2}>`)

func readArchive(t testing.TB, file string) (*txtar.Archive, fstest.MapFS) {
	t.Helper()
	archive, err := txtar.ParseFile(file)
	if err != nil {
		t.Fatal(err)
	}
	files := fstest.MapFS{}
	for _, f := range archive.Files {
		files[f.Name] = &fstest.MapFile{Data: rawByte.ReplaceAllFunc(f.Data, func(escape []byte) []byte {
			b, _ := strconv.ParseUint(string(escape[3:5]), 16, 8)
			return []byte{byte(b)}
		})}
	}
	return archive, files
}

// CheckProblems calls load for each top-level folder of the archive, and compares the
// problems with that folder's want.txt.
func CheckProblems(t *testing.T, file string, load func(fs.FS) []strictyaml.Problem) {
	archive, files := readArchive(t, file)
	folders, err := files.ReadDir(".")
	if err != nil || len(folders) < 30 {
		t.Fatalf("%d folders in %s, %v; want at least 30", len(folders), file, err)
	}
	results := map[string]string{}
	for _, folder := range folders {
		t.Run(folder.Name(), func(t *testing.T) {
			project, err := fs.Sub(files, folder.Name())
			if err != nil {
				t.Fatal(err)
			}
			var got strings.Builder
			for _, p := range load(project) {
				got.WriteString(p.String() + "\n")
			}
			want, err := fs.ReadFile(project, "want.txt")
			if err != nil || got.Len() == 0 {
				t.Fatalf("a case needs a want.txt and at least one problem; got %q, %v", &got, err)
			}
			results[folder.Name()+"/want.txt"] = got.String()
			if diff := cmp.Diff(string(want), got.String()); diff != "" && !*update {
				t.Errorf("problems (-want +got):\n%s", diff)
			}
		})
	}
	if !*update {
		return
	}
	for i, f := range archive.Files {
		if got, ok := results[f.Name]; ok {
			archive.Files[i].Data = []byte(got)
		}
	}
	if err := os.WriteFile(file, txtar.Format(archive), 0o644); err != nil {
		t.Fatal(err)
	}
}

// YAMLFiles returns the YAML files of a directory and an archive by path, as fuzzing seeds.
func YAMLFiles(t testing.TB, dir, archive string) map[string][]byte {
	t.Helper()
	_, archived := readArchive(t, archive)
	files := map[string][]byte{}
	for _, fsys := range []fs.FS{os.DirFS(dir), archived} {
		err := fs.WalkDir(fsys, ".", func(name string, e fs.DirEntry, err error) error {
			if err == nil && !e.IsDir() && path.Ext(name) == ".yaml" {
				files[name], err = fs.ReadFile(fsys, name)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return files
}
