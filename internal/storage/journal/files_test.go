package journal

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// Package redisjournal has the conformance suite that Files passes too.

const (
	// With testMaxSize, a file holds two entries of testEntrySize.
	testMaxSize   = 2 * testFrameSize * segmentsPerJournal
	testEntrySize = 34
	testFrameSize = frameHeader + testEntrySize
)

type testFiles struct {
	*Files
	t       *testing.T
	crowded bool
}

func openTestFiles(t *testing.T, dir string) *testFiles {
	f := &testFiles{t: t}
	f.Files = NewFiles(dir, testMaxSize, func() bool { return f.crowded })
	t.Cleanup(func() { _ = f.Close() })
	return f
}

func (f *testFiles) reopen() *testFiles {
	noError(f.t, f.Close())
	return openTestFiles(f.t, f.dir)
}

func (f *testFiles) add(part Part, n int) (all []Position) {
	f.t.Helper()
	for range n {
		at, err := f.Append(f.t.Context(), part, make([]byte, testEntrySize))
		noError(f.t, err)
		all = append(all, at)
	}
	return all
}

func (f *testFiles) beat() Position {
	f.t.Helper()
	_, now, err := f.Beat(f.t.Context(), 0)
	noError(f.t, err)
	return now
}

func (f *testFiles) head() Head {
	f.t.Helper()
	h, err := f.Head(f.t.Context())
	noError(f.t, err)
	h.Now = time.Time{}
	return h
}

func (f *testFiles) read(part Part) (all []Position, err error) {
	err = f.Read(f.t.Context(), part, 0, func(at Position, _ []byte) error {
		all = append(all, at)
		return nil
	})
	return all, err
}

func (f *testFiles) wantEntries(part Part, want []Position) {
	f.t.Helper()
	got, err := f.read(part)
	noError(f.t, err)
	wantEqual(f.t, string(part), got, want)
}

func TestFiles_Reopen(t *testing.T) {
	f := openTestFiles(t, t.TempDir())
	mark := f.beat()
	entries := map[Part][]Position{}
	for range 3 {
		for _, part := range []Part{PartSends, PartChoices, PartUnstored} {
			entries[part] = append(entries[part], f.add(part, 3)...)
		}
		_, _, err := f.Beat(t.Context(), mark)
		noError(t, err)
		entries[PartSends] = append(entries[PartSends], f.add(PartSends, 1)...) // after the last heartbeat
		want := f.head()
		f = f.reopen()
		wantEqual(t, "head", f.head(), want)
		wantEqual(t, "start and mark", []Position{want.Start, want.Mark}, []Position{mark, mark})
		for part, want := range entries {
			f.wantEntries(part, want)
		}
	}
}

func TestFiles_LossIsReported(t *testing.T) {
	damages := map[string]func(path string) error{
		"deleted":                 os.Remove,
		"emptied":                 func(path string) error { return os.Truncate(path, 0) },
		"truncated after a frame": func(path string) error { return os.Truncate(path, testFrameSize) },
		"truncated in a frame":    func(path string) error { return os.Truncate(path, testFrameSize+20) },
	}
	for name, damage := range damages {
		for _, part := range []Part{PartSends, PartChoices} {
			for file := range 3 {
				t.Run(fmt.Sprint(part, " ", file, " ", name), func(t *testing.T) {
					f := openTestFiles(t, t.TempDir())
					f.beat()
					all := f.add(part, 6)
					f.beat()
					noError(t, f.Close())
					noError(t, damage(f.segmentPath(part, all[2*file])))
					for range 2 { // the evidence outlasts new entries and another restart
						f = f.reopen()
						_, err := f.read(part)
						if !errors.Is(err, ErrDamaged) && f.head().Start < all[2*file+1] {
							t.Fatalf("got %v and the head %+v, which hide the loss of %d", err, f.head(), all[2*file+1])
						}
						f.add(part, 1)
						f.beat()
					}
				})
			}
		}
	}
}

func (f *testFiles) segmentPath(part Part, first Position) string {
	return (&segments{dir: f.dir, part: part}).path(segment{first: first})
}

func TestFiles_DamageAtEveryOffset(t *testing.T) {
	f := openTestFiles(t, t.TempDir())
	all := f.add(PartSends, 4)
	path := f.segmentPath(PartSends, all[0])
	content, err := os.ReadFile(path)
	noError(t, err)
	for offset := range content {
		flipped := slices.Clone(content)
		flipped[offset] ^= 0xff
		for _, damaged := range [][]byte{flipped, content[:offset]} {
			noError(t, os.WriteFile(path, damaged, 0o600))
			got, err := f.read(PartSends)
			want := slices.Concat(all[:offset/testFrameSize], all[2:])
			if !slices.Equal(got, want) || !errors.Is(err, ErrDamaged) {
				t.Fatalf("byte %d: got %v, %v; want %v and ErrDamaged", offset, got, err, want)
			}
		}
	}
}

func TestFiles_LostState(t *testing.T) {
	f := openTestFiles(t, t.TempDir())
	f.beat()
	all := f.add(PartSends, 3)
	noError(t, f.Close())
	noError(t, os.Remove(filepath.Join(f.dir, "state")))
	f = f.reopen()
	f.wantEntries(PartSends, all)
	wantEqual(t, "start", f.head().Start, all[2])
}

func TestFiles_DeletedDirectory(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows does not delete open files")
	}
	f := openTestFiles(t, filepath.Join(t.TempDir(), "journal"))
	lost := f.add(PartChoices, 2)
	noError(t, os.RemoveAll(f.dir))
	f.beat()
	kept := f.add(PartChoices, 1)
	f = f.reopen()
	f.wantEntries(PartChoices, kept)
	if start := f.head().Start; start <= lost[0] {
		t.Errorf("got the start %d, want one after %d", start, lost[0])
	}
}

func TestFiles_SecondOpener(t *testing.T) {
	first := openTestFiles(t, t.TempDir())
	all := first.add(PartSends, 1)
	second := openTestFiles(t, first.dir)
	for _, when := range []string{"while the first is open", "after the first has closed"} {
		if _, err := second.Append(t.Context(), PartSends, nil); err == nil {
			t.Errorf("the second opener appended %s", when)
		}
		noError(t, first.Close())
	}
	first.reopen().wantEntries(PartSends, all)
}

// The obstacles are files of the wrong type, because permissions do not apply to root.
func TestFiles_UnusableDirectory(t *testing.T) {
	for name, obstruct := range map[string]func(dir string) error{
		"a file in place of the directory": func(dir string) error { return os.WriteFile(dir, nil, 0o600) },
		"a directory in place of state":    func(dir string) error { return os.MkdirAll(filepath.Join(dir, "state"), 0o700) },
		"a directory in place of unstored": func(dir string) error { return os.MkdirAll(filepath.Join(dir, "unstored"), 0o700) },
	} {
		t.Run(name, func(t *testing.T) {
			f := openTestFiles(t, filepath.Join(t.TempDir(), "journal"))
			noError(t, obstruct(f.dir))
			if _, _, err := f.Beat(t.Context(), 0); err == nil {
				t.Fatal("the heartbeat succeeded")
			}
			noError(t, os.RemoveAll(f.dir))
			f.wantEntries(PartSends, f.add(PartSends, 1))
		})
	}
}

func TestFiles_CrowdedDisk(t *testing.T) {
	f := openTestFiles(t, t.TempDir())
	start := f.beat()
	all := f.add(PartSends, 20)
	f.crowded = true
	f.beat()
	f.wantEntries(PartSends, all)
	wantEqual(t, "start without growth", f.head().Start, start)

	all = append(all, f.add(PartSends, 4)...)
	f.beat()
	f.wantEntries(PartSends, all[4:])
	wantEqual(t, "start after trimming", f.head().Start, all[3])

	f.crowded = false
	all = append(all, f.add(PartSends, 4)...)
	f.beat()
	f = f.reopen()
	f.wantEntries(PartSends, all[4:])
	wantEqual(t, "start after a restart", f.head().Start, all[3])
}

func TestFiles_Ageing(t *testing.T) {
	for part, kept := range map[Part]time.Duration{PartSends: SendsKept, PartChoices: ChoicesKept} {
		synctest.Test(t, func(t *testing.T) {
			f := openTestFiles(t, t.TempDir())
			unstored := f.add(PartUnstored, 1)
			all := f.add(part, 1)
			time.Sleep(segmentPeriod + time.Hour)
			all = append(all, f.add(part, 1)...)
			time.Sleep(kept - segmentPeriod - time.Hour)
			f.beat()
			f.wantEntries(part, all)
			time.Sleep(segmentPeriod + time.Hour)
			f.beat()
			f.wantEntries(part, all[1:])
			wantEqual(t, "start", f.head().Start, all[0])
			time.Sleep(2 * segmentPeriod)
			f.beat()
			f.wantEntries(part, nil)
			f.wantEntries(PartUnstored, unstored)
			f.wantEntries(part, f.add(part, 1))
		})
	}
}

func TestFiles_UnstoredSpaceIsReused(t *testing.T) {
	for waiting := range 2 {
		f := openTestFiles(t, t.TempDir())
		kept := f.add(PartUnstored, waiting)
		for range MaxUnstored(testMaxSize)/testFrameSize + 1 {
			noError(t, f.DeleteUnstored(t.Context(), f.add(PartUnstored, 1)[0]))
		}
		f.reopen().wantEntries(PartUnstored, kept)
		info, err := os.Stat(filepath.Join(f.dir, "unstored"))
		noError(t, err)
		wantEqual(t, "file size", info.Size(), reservedUnstored)
	}
}
