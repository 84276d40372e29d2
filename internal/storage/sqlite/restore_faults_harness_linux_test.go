//go:build amd64 || arm64

package sqlite

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"
)

// childRestoreEnv makes the test binary run the childRestore that the variable holds as JSON.
const childRestoreEnv = "LEDGER_TEST_RESTORE"

// restoreFailed is the exit code of a child whose Restore returned an error.
const restoreFailed = 3

type fault string

const (
	// kill ends the process with SIGKILL before a system call.
	kill fault = "kill"
	// fullDisk fails a system call with ENOSPC, and all later ones except those that remove a file or change its owner.
	fullDisk fault = "full disk"
	// ioError fails one system call with EIO.
	ioError fault = "I/O error"
	// noLinks fails every hard link.
	noLinks fault = "no hard links"
)

// childRestore is a call of Restore in a child process. A seccomp filter, which needs no privileges, stops it at each
// system call that can change a file, including SQLite's writes.
type childRestore struct {
	Ledger, Copy string
	Fault        fault
	// At is the index of the system call at which the fault begins.
	At int
	// User is the ID to which a child of root switches, unless it is 0.
	User int
}

// childOutcome has the system calls that a child reached, each with the name of its file if it takes a descriptor.
type childOutcome struct {
	calls  []string
	killed bool
	// failure is Restore's error, or "".
	failure string
}

func (c childRestore) run(t *testing.T) childOutcome {
	t.Helper()
	spec, err := json.Marshal(c)
	requireNoError(t, err)
	test, _, _ := strings.Cut(t.Name(), "/")
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+test+"$")
	// The runtime must not wait for the stopped thread, or interrupt it.
	cmd.Env = append(os.Environ(), childRestoreEnv+"="+string(spec), "GOGC=off", "GOMAXPROCS=4", "GODEBUG=asyncpreemptoff=1")
	var stderr strings.Builder
	cmd.Stderr = &stderr
	stdout, err := cmd.Output()
	if cmd.ProcessState == nil {
		t.Fatal(err)
	}
	outcome := childOutcome{
		calls:   strings.Split(strings.TrimSpace(string(stdout)), "\n"),
		killed:  cmd.ProcessState.Sys().(syscall.WaitStatus).Signal() == syscall.SIGKILL,
		failure: stderr.String(),
	}
	if err != nil && !outcome.killed && cmd.ProcessState.ExitCode() != restoreFailed {
		t.Fatalf("the child failed: %v\n%s%s", err, stdout, outcome.failure)
	}
	return outcome
}

// restoreIfChild runs the restore and exits, if this process is a child. A test that starts children calls it first.
func restoreIfChild(t *testing.T) {
	t.Helper()
	spec := os.Getenv(childRestoreEnv)
	if spec == "" {
		return
	}
	var c childRestore
	requireNoError(t, json.Unmarshal([]byte(spec), &c))
	from := bytes.NewReader(readFile(t, c.Copy))
	var wal io.Reader
	if !isMissing(c.Copy + "-wal") {
		wal = bytes.NewReader(readFile(t, c.Copy+"-wal"))
	}
	if c.User != 0 {
		requireNoError(t, errors.Join(syscall.Setgid(c.User), syscall.Setuid(c.User)))
	}
	listeners := make(chan uintptr, 1)
	go func() { c.supervise(<-listeners) }()
	result := make(chan error)
	go func() {
		runtime.LockOSThread() // the filter applies only to this thread
		listener, err := interceptFileCalls()
		if err != nil {
			panic(fmt.Errorf("install the seccomp filter: %w", err))
		}
		listeners <- listener
		_, err = Restore(t.Context(), c.Ledger, from, wal)
		result <- err
	}()
	if err := <-result; err != nil {
		fmt.Fprint(os.Stderr, err)
		syscall.Exit(restoreFailed)
	}
	syscall.Exit(0)
}

// fileCall describes a system call that can change a file.
type fileCall struct {
	name string
	// takesFile is true if the first argument is the file's descriptor.
	takesFile  bool
	needsSpace bool
}

func listFileCalls() map[uint32]fileCall {
	return map[uint32]fileCall{
		unix.SYS_WRITE:     {name: "write", takesFile: true, needsSpace: true},
		unix.SYS_PWRITE64:  {name: "write", takesFile: true, needsSpace: true},
		unix.SYS_FTRUNCATE: {name: "truncate", takesFile: true, needsSpace: true},
		unix.SYS_FSYNC:     {name: "sync", takesFile: true, needsSpace: true},
		unix.SYS_FDATASYNC: {name: "sync", takesFile: true, needsSpace: true},
		unix.SYS_OPENAT:    {name: "open", needsSpace: true},
		unix.SYS_MKDIRAT:   {name: "mkdir", needsSpace: true},
		unix.SYS_LINKAT:    {name: "link", needsSpace: true},
		unix.SYS_RENAMEAT:  {name: "rename", needsSpace: true},
		unix.SYS_RENAMEAT2: {name: "rename", needsSpace: true},
		unix.SYS_UNLINKAT:  {name: "remove"},
		unix.SYS_FCHOWNAT:  {name: "chown"},
	}
}

// interceptFileCalls makes the calling thread wait at each fileCall for a response on the returned descriptor.
func interceptFileCalls() (listener uintptr, err error) {
	filter := []unix.SockFilter{{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}} // loads the call's number
	for number := range listFileCalls() {
		filter = append(filter,
			unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JEQ, K: number, Jf: 1},
			unix.SockFilter{Code: unix.BPF_RET, K: unix.SECCOMP_RET_USER_NOTIF})
	}
	filter = append(filter, unix.SockFilter{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW})
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return 0, err
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	listener, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, unix.SECCOMP_FILTER_FLAG_NEW_LISTENER, uintptr(unsafe.Pointer(&program)))
	if errno != 0 {
		return 0, errno
	}
	return listener, nil
}

// seccompRequest and seccompResponse are the structures seccomp_notif and seccomp_notif_resp of seccomp_unotify(2).
type (
	seccompRequest struct {
		id     uint64
		_      [2]uint32
		number uint32
		_      [3]uint32
		args   [6]uint64
	}
	seccompResponse struct {
		id    uint64
		_     int64
		errno int32
		flags uint32
	}
)

// supervise prints each intercepted call, and lets it continue or injects the fault.
func (c childRestore) supervise(listener uintptr) {
	calls := listFileCalls()
	for index := 0; ; {
		var request seccompRequest
		if _, _, errno := unix.Syscall(unix.SYS_IOCTL, listener, unix.SECCOMP_IOCTL_NOTIF_RECV, uintptr(unsafe.Pointer(&request))); errno != 0 {
			continue // a signal interrupted the call
		}
		call := calls[request.number]
		response := seccompResponse{id: request.id, flags: unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE}
		if description, ok := c.describeCall(call, request.args); ok {
			fmt.Println(description)
			if errno := c.inject(call, index); errno != 0 {
				response = seccompResponse{id: request.id, errno: -int32(errno)}
			}
			index++
		}
		// This fails only if a signal interrupted the call, which is then repeated.
		_, _, _ = unix.Syscall(unix.SYS_IOCTL, listener, unix.SECCOMP_IOCTL_NOTIF_SEND, uintptr(unsafe.Pointer(&response)))
	}
}

// describeCall returns false for a call that only opens an existing file, and for the Go runtime's own writes.
func (c childRestore) describeCall(call fileCall, args [6]uint64) (string, bool) {
	if call.name == "open" {
		return call.name, args[2]&unix.O_CREAT != 0
	}
	if !call.takesFile {
		return call.name, true
	}
	file, _ := os.Readlink(fmt.Sprintf("/proc/self/fd/%d", args[0])) // Rel rejects an empty path
	name, err := filepath.Rel(filepath.Dir(c.Ledger), file)
	return call.name + " " + name, err == nil && filepath.IsLocal(name)
}

// inject returns the error of the system call with this index, or 0 to let it run.
func (c childRestore) inject(call fileCall, index int) syscall.Errno {
	switch {
	case c.Fault == kill && index == c.At:
		_ = syscall.Kill(os.Getpid(), syscall.SIGKILL) // it does not return
	case c.Fault == fullDisk && index >= c.At && call.needsSpace:
		return syscall.ENOSPC
	case c.Fault == ioError && index == c.At:
		return syscall.EIO
	case c.Fault == noLinks && call.name == "link":
		return syscall.EPERM
	}
	return 0
}
