//go:build interop

package interop

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

// typed is a block of commands that the page on gRPC leaves to the tests here.
var typed = regexp.MustCompile("(?s)<!-- test:none: make interop runs it -->\n```sh\n(.*?)\n```\n")

// commands returns the block of docs/grpc.md that begins with a program's name.
func commands(t *testing.T, program string) string {
	t.Helper()
	page, err := os.ReadFile(filepath.Join("../..", "docs", "grpc.md"))
	if err != nil {
		t.Fatal(err)
	}
	for _, found := range typed.FindAllSubmatch(page, -1) {
		if strings.HasPrefix(string(found[1]), program+" ") {
			return string(found[1])
		}
	}
	t.Fatalf("the page has no command of %s", program)
	return ""
}

// python is one that has gRPC. Debian's package is for Debian's own, which need not be
// the first on the PATH.
func python(t *testing.T) string {
	t.Helper()
	for _, name := range []string{"python3", "/usr/bin/python3"} {
		if exec.Command(name, "-c", "import grpc").Run() == nil {
			return name
		}
	}
	t.Fatal("no Python here has grpcio: run make interop, which installs it")
	return ""
}

// The programs of docs/grpc.md send their message, and a second run of each sends
// nothing new. Those for the other calls make each of them. The commands that come
// before them on the page are typed before.
func TestPages_CallersByGRPC(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	clone, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	names, others := programs(t, "grpc.md", dir)
	if len(names) != 2 || len(others) != 2 {
		t.Fatalf("the page has the programs %v and %v, want one in Go and one in Python of each", names, others)
	}
	if err := os.Symlink(filepath.Join(clone, "proto"), filepath.Join(dir, "proto")); err != nil {
		t.Fatal(err)
	}
	run(t, dir, "", "bash", "-ec", commands(t, "protoc"))
	url, wire, providers := bothDoors(t)
	played := func(name string) string {
		t.Helper()
		if filepath.Ext(name) == ".go" {
			return run(t, clone, "NOTIFIER_GRPC="+wire, "go", "run", filepath.Join(dir, name)) // the module there has what it imports
		}
		return run(t, dir, "NOTIFIER_GRPC="+wire, python(t), name)
	}
	for _, name := range names {
		first := played(name)
		wantOne(t, url, name, first, played(name))
	}
	for _, name := range others {
		wantEach(t, url, name, played(name),
			"SendResponse ", "GetResponse ", "ntf_", "GetResponse ", "ntf_", "ListResponse ", "ntf_",
			"CancelResponse ", "ResolveAllResponse ", "RedriveAllResponse ",
			"SuppressResponse ", "ListSuppressionsResponse ", "sup_", "UnsuppressResponse ", "ended_why",
			"PauseResponse ", "ListPausesResponse ", "pau_", "ResumeResponse ", "ended_why")
	}
	if inbox := providers.Inbox(); len(inbox) != len(names) {
		t.Errorf("the mailbox has %+v, want one mail of each of %v", inbox, names)
	}
}

// grpcurl knows nothing of this service but what reflection tells it. It types the
// command of the page, with another port, and then sends, finds and cancels.
func TestGRPC_ByReflectionAlone(t *testing.T) {
	t.Parallel()
	dir, program := t.TempDir(), cached(t, "grpcurl")
	url, wire, _ := bothDoors(t)
	command := strings.Replace(commands(t, "grpcurl"), "127.0.0.1:8090", wire, 1)
	path := "PATH=" + filepath.Dir(program) + string(os.PathListSeparator) + os.Getenv("PATH")
	first := run(t, dir, path, "bash", "-ec", command)
	wantOne(t, url, "grpcurl", first, run(t, dir, path, "bash", "-ec", command))

	invoke := func(method, message string, into any) {
		t.Helper()
		out := run(t, dir, "", program, "-plaintext", "-d", message, wire, "notifier.v1.NotifierService/"+method)
		if err := json.Unmarshal([]byte(out), into); err != nil {
			t.Fatalf("%s: %v\n%s", method, err, out)
		}
	}
	type notification struct{ ID, State string }
	var sent struct{ Notification notification }
	invoke("Send", `{"key": "order-113/shipped", "type": "order_shipped", "recipient": "u_43", "to": {"email": [{"address": "ann@example.com"}]},
		"data": "{\"order_id\": \"113\", \"carrier\": \"DHL\"}", "send_at": "`+time.Now().Add(time.Hour).UTC().Format(time.RFC3339)+`"}`, &sent)
	var found struct{ Notifications []notification }
	invoke("List", `{"recipient": "u_43", "state": "pending"}`, &found)
	if len(found.Notifications) != 1 || found.Notifications[0] != sent.Notification || sent.Notification.ID == "" {
		t.Errorf("sent %+v, found %+v, want it", sent, found)
	}
	var ended struct{ Cancelled int }
	invoke("Cancel", `{"id": "`+sent.Notification.ID+`"}`, &ended)
	invoke("Get", `{"key": "order-113/shipped"}`, &sent)
	if ended.Cancelled != 1 || sent.Notification.State != "cancelled" {
		t.Errorf("got %+v, %+v, want it cancelled", ended, sent)
	}
}
