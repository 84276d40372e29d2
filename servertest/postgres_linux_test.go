package servertest_test

import (
	"errors"
	"io/fs"
	"os"
	"regexp"
	"testing"

	"github.com/notifier/notifier/servertest"
)

func TestPostgres_StopReleasesSharedMemory(t *testing.T) {
	t.Parallel()
	p := servertest.NewPostgres(t)
	// Only the server's user can read its memory map.
	maps := queryValue(t, p.URL(), "SELECT pg_read_file('/proc/self/maps')")
	segments := regexp.MustCompile(`/dev/shm/PostgreSQL\.\d+`).FindAllString(maps, -1)
	if len(segments) == 0 {
		t.Fatalf("the server maps no shared memory:\n%s", maps)
	}
	p.Pause()
	if err := p.Stop(); err != nil {
		t.Fatal(err)
	}
	for _, name := range segments {
		if _, err := os.Stat(name); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("stat %s: got %v, want the file removed", name, err)
		}
	}
}
