package servertest_test

import (
	"regexp"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/notifier/notifier/internal/testkit/servertest"
)

func TestPostgres_KillReleasesSharedMemory(t *testing.T) {
	t.Parallel()
	p := servertest.NewPostgres(t)
	// Only the server's user can read its memory map.
	maps := queryValue(t, p.URL(), "SELECT pg_read_file('/proc/self/maps')")
	if strings.Contains(maps, "/dev/shm/PostgreSQL.") {
		t.Errorf("the server maps POSIX shared memory, which would outlive it:\n%s", maps)
	}
	segment := regexp.MustCompile(`(\d+) +/SYSV`).FindStringSubmatch(maps)
	if segment == nil {
		t.Fatalf("the server maps no System V segment:\n%s", maps)
	}
	id, err := strconv.Atoi(segment[1])
	if err != nil {
		t.Fatal(err)
	}
	if _, err := unix.SysvShmCtl(id, unix.IPC_STAT, new(unix.SysvShmDesc)); err != nil {
		t.Fatalf("segment %d of the running server: %v", id, err)
	}
	p.Kill()
	if _, err := unix.SysvShmCtl(id, unix.IPC_STAT, new(unix.SysvShmDesc)); err == nil {
		t.Errorf("segment %d outlives the server", id)
	}
}
