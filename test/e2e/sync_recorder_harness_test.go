package e2e

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"unsafe"

	"modernc.org/libc"
	sqlite3 "modernc.org/sqlite/lib"
)

// syncRecorder is a SQLite VFS that wraps the default one and records every write and sync of the
// write-ahead log.
type syncRecorder struct {
	name string
	// skipSyncs makes syncs succeed without reaching the disk.
	skipSyncs bool

	// SQLite stores the VFS outside Go's heap, so the functions field keeps the callbacks from being garbage
	// collected.
	tls       *libc.TLS
	base      uintptr // the default VFS
	functions [3]any
	logs      sync.Map // the default VFS's methods, by the address of each open WAL file

	mu     sync.Mutex
	writes int
	synced int // how many of the writes are synced
	header []byte
	open   logCommit
	done   []logCommit
}

// logCommit is one transaction in the write-ahead log.
type logCommit struct {
	pages [][]byte
	// last is the number of the commit's last write.
	last int
}

// The layout of the write-ahead log (https://www.sqlite.org/fileformat2.html#walformat).
const (
	logFileHeader  = 32
	logFrameHeader = 24
)

type (
	openFunc  = func(tls *libc.TLS, vfs, name, file uintptr, flags int32, outFlags uintptr) int32
	writeFunc = func(tls *libc.TLS, file, buf uintptr, amount int32, offset int64) int32
	syncFunc  = func(tls *libc.TLS, file uintptr, flags int32) int32
)

// pointerTo converts an address outside Go's heap to a pointer.
func pointerTo[T any](address uintptr) *T { return *(**T)(unsafe.Pointer(&address)) }

// toC and fromC convert between Go functions and the function pointers of the transpiled SQLite.
func toC[F any](f F) uintptr { return *(*uintptr)(unsafe.Pointer(&f)) }

func fromC[F any](f uintptr) F { return *(*F)(unsafe.Pointer(&struct{ uintptr }{f})) }

var recorders atomic.Int64

// registerSyncRecorder registers a syncRecorder with SQLite. To use it, open a ledger with the recorder's name as the VFS.
func registerSyncRecorder(t *testing.T) *syncRecorder {
	t.Helper()
	r := &syncRecorder{tls: libc.NewTLS(), name: fmt.Sprintf("recorded-%d", recorders.Add(1))}
	r.base = sqlite3.Xsqlite3_vfs_find(r.tls, 0)
	name, err := libc.CString(r.name)
	if err != nil || r.base == 0 {
		t.Fatalf("find the default file layer: %v", err)
	}
	vfs := libc.Xmalloc(r.tls, libc.Tsize_t(unsafe.Sizeof(sqlite3.Tsqlite3_vfs{})))
	v := pointerTo[sqlite3.Tsqlite3_vfs](vfs)
	*v = *pointerTo[sqlite3.Tsqlite3_vfs](r.base)
	open, write, sync := openFunc(r.xOpen), writeFunc(r.xWrite), syncFunc(r.xSync)
	r.functions = [3]any{open, write, sync}
	v.FpNext, v.FzName, v.FxOpen = 0, name, toC(open)
	if rc := sqlite3.Xsqlite3_vfs_register(r.tls, vfs, 0); rc != sqlite3.SQLITE_OK {
		t.Fatalf("register the file layer: %d", rc)
	}
	t.Cleanup(func() {
		sqlite3.Xsqlite3_vfs_unregister(r.tls, vfs)
		r.tls.Close()
	})
	return r
}

// xOpen opens a file, and intercepts its writes and syncs if it is a write-ahead log.
func (r *syncRecorder) xOpen(tls *libc.TLS, _, name, file uintptr, flags int32, outFlags uintptr) int32 {
	rc := fromC[openFunc](pointerTo[sqlite3.Tsqlite3_vfs](r.base).FxOpen)(tls, r.base, name, file, flags, outFlags)
	f := pointerTo[sqlite3.Tsqlite3_file](file)
	if rc != sqlite3.SQLITE_OK || flags&sqlite3.SQLITE_OPEN_WAL == 0 || f.FpMethods == 0 {
		return rc
	}
	r.logs.Store(file, f.FpMethods)
	methods := libc.Xmalloc(tls, libc.Tsize_t(unsafe.Sizeof(sqlite3.Tsqlite3_io_methods{})))
	m := pointerTo[sqlite3.Tsqlite3_io_methods](methods)
	*m = *pointerTo[sqlite3.Tsqlite3_io_methods](f.FpMethods)
	m.FxWrite, m.FxSync = toC(r.functions[1].(writeFunc)), toC(r.functions[2].(syncFunc))
	f.FpMethods = methods
	return rc
}

func (r *syncRecorder) methods(file uintptr) *sqlite3.Tsqlite3_io_methods {
	base, _ := r.logs.Load(file)
	return pointerTo[sqlite3.Tsqlite3_io_methods](base.(uintptr))
}

func (r *syncRecorder) xWrite(tls *libc.TLS, file, buf uintptr, amount int32, offset int64) int32 {
	rc := fromC[writeFunc](r.methods(file).FxWrite)(tls, file, buf, amount, offset)
	if rc == sqlite3.SQLITE_OK {
		r.recordWrite(slices.Clone(unsafe.Slice(pointerTo[byte](buf), int(amount))), offset)
	}
	return rc
}

func (r *syncRecorder) xSync(tls *libc.TLS, file uintptr, flags int32) int32 {
	if r.skipSyncs {
		return sqlite3.SQLITE_OK
	}
	r.mu.Lock()
	before := r.writes
	r.mu.Unlock()
	rc := fromC[syncFunc](r.methods(file).FxSync)(tls, file, flags)
	if rc == sqlite3.SQLITE_OK {
		r.mu.Lock()
		r.synced = max(r.synced, before)
		r.mu.Unlock()
	}
	return rc
}

// recordWrite parses one write to the log. A frame is written as its header and then its page. Only
// the header of a commit's last frame has a nonzero database size.
func (r *syncRecorder) recordWrite(b []byte, offset int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.writes++
	switch {
	case offset == 0 && len(b) == logFileHeader:
		return
	case len(b) == logFrameHeader:
		r.header = b
		return
	}
	r.open.pages = append(r.open.pages, b)
	if len(r.header) == logFrameHeader && binary.BigEndian.Uint32(r.header[4:]) != 0 {
		r.open.last = r.writes
		r.done = append(r.done, r.open)
		r.open = logCommit{}
	}
	r.header = nil
}

// whyNotDurable returns "" if the first commit that contains key has been synced, and the reason otherwise.
func (r *syncRecorder) whyNotDurable(key string) (why string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	i := slices.IndexFunc(r.done, func(c logCommit) bool {
		return slices.ContainsFunc(c.pages, func(page []byte) bool { return bytes.Contains(page, []byte(key)) })
	})
	switch {
	case i < 0:
		return "no commit in the log has the key"
	case r.done[i].last > r.synced:
		return notSynced
	}
	return ""
}

func (r *syncRecorder) counts() (commits, writes, synced int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.done), r.writes, r.synced
}
