package addresslist

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/server/config"
)

// numberedRows repeats a format that has one number.
func numberedRows(format string, n int) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, format, i)
	}
	return b.String()
}

func liveHeap() int64 {
	runtime.GC()
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

// heapProbe measures the heap at the end of each pass.
type heapProbe struct {
	io.ReaderAt
	peak int64
}

func (p *heapProbe) ReadAt(b []byte, offset int64) (int, error) {
	n, err := p.ReaderAt.ReadAt(b, offset)
	if errors.Is(err, io.EOF) {
		p.peak = max(p.peak, liveHeap())
	}
	return n, err
}

// The test is not parallel, because it measures the heap.
func TestRead_KeepsNoRowsInMemory(t *testing.T) {
	const rows = 10_000
	note := strings.Repeat("x", 100)
	for name, text := range map[string]string{
		"CSV":  "email,status,sender,note\n" + numberedRows("u%d@example.com,unsubscribed,from s@example.com,"+note+"\n", rows),
		"JSON": numberedRows(`{"email":"u%d@example.com","status":"unsubscribed","sender":"s@example.com","note":"`+note+`"}`, rows),
	} {
		r := Reader{File: "f", Kinds: new(config.Channels).Kinds()}
		probe := &heapProbe{ReaderAt: strings.NewReader(text)}
		before := liveHeap()
		list, err := r.Read(probe)
		if err != nil {
			t.Fatal(err)
		}
		yielded := 0
		for range list.Addresses {
			yielded++
		}
		if list.Count != rows || yielded != rows {
			t.Errorf("%s: counted %d addresses and yielded %d, want %d", name, list.Count, yielded, rows)
		}
		if grown := probe.peak - before; grown > int64(len(text))*3/4 {
			t.Errorf("%s: the heap grew by %d bytes for a file of %d", name, grown, len(text))
		}
	}
}

func TestRead_LastRowRejectsFile(t *testing.T) {
	t.Parallel()
	const rows = 3000 // more than table.HeadSize
	csv := "email,status\n" + numberedRows("u%d@example.com,unsubscribed\n", rows)
	jsonLines := numberedRows(`{"email":"u%d@example.com"}`+"\n", rows)
	var zipped bytes.Buffer
	w := gzip.NewWriter(&zipped)
	if _, err := io.WriteString(w, csv); err != nil || w.Close() != nil {
		t.Fatal("cannot compress the file")
	}
	for name, tc := range map[string]struct{ text, want string }{
		"subscriber":         {csv + "ann@example.com,subscribed", `f:3002: column "status" is "subscribed"`},
		"subscriber in JSON": {jsonLines + `{"status":"subscribed","tags":[{"id":1}],"email":"ann@example.com"}`, `f:3001: field "status"`},
		"truncated JSON":     {jsonLines + `{"email":"ann@exa`, "f:3001: invalid JSON"},
		"truncated gzip":     {zipped.String()[:zipped.Len()-10], "f: unexpected EOF"},
		"NUL":                {csv + "\x00", "not a text file"},
	} {
		if _, err := readList(tc.text, "", ""); err == nil || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s: got %v, want %q", name, err, tc.want)
		}
	}
}

func TestRead_LimitsProblemsAndNotes(t *testing.T) {
	t.Parallel()
	list, err := readList(numberedRows(",%d\n", maxListed+7)+"ann@example.com\n"+numberedRows("u%d\n", maxListed+5), "", "")
	if err != nil {
		t.Fatal(err)
	}
	if list.Count != 1 || len(list.Problems) != maxListed || list.MoreProblems != 5 || len(list.Notes) != maxListed+1 {
		t.Errorf("got %d addresses, %d problems, %d more and %d notes", list.Count, len(list.Problems), list.MoreProblems, len(list.Notes))
	}
}

func openList(t *testing.T, name string) *List {
	t.Helper()
	f, err := Open(name)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	r := Reader{File: "f", Kinds: new(config.Channels).Kinds()}
	list, err := r.Read(f)
	if err != nil {
		t.Fatal(err)
	}
	return list
}

func TestOpen_FileChangesAfterValidation(t *testing.T) {
	t.Parallel()
	name := filepath.Join(t.TempDir(), "list")
	if err := os.WriteFile(name, []byte("ann@example.com\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	list := openList(t, name)
	if err := os.WriteFile(name, []byte("bob@example.com,subscribed\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := slices.Collect(list.Addresses); len(got) > 0 || !errors.Is(list.Err(), errChanged) {
		t.Errorf("got %v, %v; want no address and %v", got, list.Err(), errChanged)
	}
}

func TestOpen_Pipe(t *testing.T) {
	dir := t.TempDir()
	for _, temporary := range []string{dir, filepath.Join(dir, "missing")} {
		t.Setenv("TMPDIR", temporary)
		r, w, err := os.Pipe()
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprintln(w, "email\nann@example.com")
		w.Close()
		list := openList(t, fmt.Sprint("/dev/fd/", r.Fd()))
		r.Close()
		if got := slices.Collect(list.Addresses); !slices.Equal(got, []Address{{2, "ann@example.com"}}) {
			t.Errorf("TMPDIR=%s: got %v, %v; want the address", temporary, got, list.Err())
		}
		if left, _ := os.ReadDir(dir); len(left) > 0 {
			t.Errorf("got the temporary files %v, want none", left)
		}
	}
}
