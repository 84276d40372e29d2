package crash

import (
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"unsafe"

	"modernc.org/libc"
	sqlite3 "modernc.org/sqlite/lib"
)

// syncRecorder is a SQLite VFS that wraps the default one and records every change and sync of a database, its
// write-ahead log and its journal. It omits the -shm file, which SQLite rebuilds after a crash.
type syncRecorder struct {
	name string
	base uintptr // the default VFS

	// SQLite stores the VFS outside Go's heap, so these fields keep the callbacks from being garbage collected.
	open     openFunc
	remove   deleteFunc
	write    writeFunc
	truncate truncateFunc
	sync     syncFunc

	mu    sync.Mutex
	files map[uintptr]recordedFile // by the address of SQLite's handle
	ops   []diskOp
}

type recordedFile struct {
	name string
	base *sqlite3.Tsqlite3_io_methods
}

type (
	openFunc     = func(tls *libc.TLS, vfs, name, file uintptr, flags int32, outFlags uintptr) int32
	deleteFunc   = func(tls *libc.TLS, vfs, name uintptr, syncDir int32) int32
	writeFunc    = func(tls *libc.TLS, file, buf uintptr, amount int32, offset int64) int32
	truncateFunc = func(tls *libc.TLS, file uintptr, size int64) int32
	syncFunc     = func(tls *libc.TLS, file uintptr, flags int32) int32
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
	tls := libc.NewTLS()
	r := &syncRecorder{name: fmt.Sprintf("recorded-%d", recorders.Add(1)), files: map[uintptr]recordedFile{}}
	r.base = sqlite3.Xsqlite3_vfs_find(tls, 0)
	name, err := libc.CString(r.name)
	if err != nil || r.base == 0 {
		t.Fatalf("find the default VFS: %v", err)
	}
	r.open = r.xOpen
	r.remove = r.xDelete
	r.write = r.xWrite
	r.truncate = r.xTruncate
	r.sync = r.xSync

	vfs := libc.Xmalloc(tls, libc.Tsize_t(unsafe.Sizeof(sqlite3.Tsqlite3_vfs{})))
	v := pointerTo[sqlite3.Tsqlite3_vfs](vfs)
	*v = *pointerTo[sqlite3.Tsqlite3_vfs](r.base)
	v.FpNext = 0
	v.FzName = name
	v.FxOpen = toC(r.open)
	v.FxDelete = toC(r.remove)
	if rc := sqlite3.Xsqlite3_vfs_register(tls, vfs, 0); rc != sqlite3.SQLITE_OK {
		t.Fatalf("register the VFS: %d", rc)
	}
	t.Cleanup(func() {
		if rc := sqlite3.Xsqlite3_vfs_unregister(tls, vfs); rc != sqlite3.SQLITE_OK {
			t.Errorf("unregister the VFS %s: %d", r.name, rc)
		}
		tls.Close()
	})
	return r
}

// xOpen opens a file, and intercepts its changes and syncs unless it is temporary.
func (r *syncRecorder) xOpen(tls *libc.TLS, _, name, file uintptr, flags int32, outFlags uintptr) int32 {
	const persistent = sqlite3.SQLITE_OPEN_MAIN_DB | sqlite3.SQLITE_OPEN_WAL | sqlite3.SQLITE_OPEN_MAIN_JOURNAL
	rc := fromC[openFunc](pointerTo[sqlite3.Tsqlite3_vfs](r.base).FxOpen)(tls, r.base, name, file, flags, outFlags)
	if rc != sqlite3.SQLITE_OK || flags&persistent == 0 {
		return rc
	}
	f := pointerTo[sqlite3.Tsqlite3_file](file)
	base := pointerTo[sqlite3.Tsqlite3_io_methods](f.FpMethods)
	f.FpMethods = libc.Xmalloc(tls, libc.Tsize_t(unsafe.Sizeof(*base)))
	m := pointerTo[sqlite3.Tsqlite3_io_methods](f.FpMethods)
	*m = *base
	m.FxWrite = toC(r.write)
	m.FxTruncate = toC(r.truncate)
	m.FxSync = toC(r.sync)

	r.mu.Lock()
	defer r.mu.Unlock()
	r.files[file] = recordedFile{name: filepath.Base(libc.GoString(name)), base: base}
	return rc
}

func (r *syncRecorder) xDelete(tls *libc.TLS, _, name uintptr, syncDir int32) int32 {
	rc := fromC[deleteFunc](pointerTo[sqlite3.Tsqlite3_vfs](r.base).FxDelete)(tls, r.base, name, syncDir)
	return r.record(rc, diskOp{kind: diskDelete, file: filepath.Base(libc.GoString(name))})
}

func (r *syncRecorder) xWrite(tls *libc.TLS, file, buf uintptr, amount int32, offset int64) int32 {
	f := r.lookUp(file)
	rc := fromC[writeFunc](f.base.FxWrite)(tls, file, buf, amount, offset)
	data := slices.Clone(unsafe.Slice(pointerTo[byte](buf), int(amount)))
	return r.record(rc, diskOp{kind: diskWrite, file: f.name, offset: int(offset), data: data})
}

func (r *syncRecorder) xTruncate(tls *libc.TLS, file uintptr, size int64) int32 {
	f := r.lookUp(file)
	rc := fromC[truncateFunc](f.base.FxTruncate)(tls, file, size)
	return r.record(rc, diskOp{kind: diskTruncate, file: f.name, offset: int(size)})
}

func (r *syncRecorder) xSync(tls *libc.TLS, file uintptr, flags int32) int32 {
	f := r.lookUp(file)
	began := r.position()
	rc := fromC[syncFunc](f.base.FxSync)(tls, file, flags)
	return r.record(rc, diskOp{kind: diskSync, file: f.name, began: began, handle: file})
}

func (r *syncRecorder) lookUp(file uintptr) recordedFile {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.files[file]
}

// record adds an operation if it succeeded, and returns its result code.
func (r *syncRecorder) record(rc int32, op diskOp) int32 {
	r.mu.Lock()
	defer r.mu.Unlock()
	if rc == sqlite3.SQLITE_OK {
		r.ops = append(r.ops, op)
	}
	return rc
}

// recorded returns the operations that have finished. The caller must not modify them.
func (r *syncRecorder) recorded() []diskOp {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.ops
}

// position returns the number of finished operations, which serves as the recording's clock.
func (r *syncRecorder) position() int { return len(r.recorded()) }
