//go:build interop

package interop

import (
	"bytes"
	"encoding/base64"
	"net"
	"net/mail"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/testkit"
)

// Both servers keep their default limits. They listen on loopback, and have no transport that uses the network.
// Addresses that start with "user" at inbox.test share a Maildir, and the others there bounce after they are accepted.
// Email to no-reply@shop.test goes to the example that forwards bounces.
const (
	postfixMain = `compatibility_level = 3.6
myhostname = mx.shop.test
inet_interfaces = 127.0.0.1
inet_protocols = ipv4
smtpd_peername_lookup = no
daemon_directory = @DIR@/bin
shlib_directory = @DIR@/bin
meta_directory = @DIR@
queue_directory = @DIR@/queue
data_directory = @DIR@/data
maillog_file_prefixes = @DIR@
maillog_file = @DIR@/data/mainlog
import_environment = MAIL_CONFIG LD_LIBRARY_PATH TZ
mail_owner = mail
setgid_group = news
default_transport = error:5.1.2 no outside delivery
relay_transport = $default_transport
mydestination = shop.test
alias_maps = inline:{ {no-reply = "|@FORWARD@"} }
smtpd_reject_unlisted_recipient = no
virtual_mailbox_domains = inbox.test
virtual_mailbox_base = @DIR@/data
virtual_mailbox_maps = regexp:{ {/^user/ Maildir/} }
virtual_minimum_uid = @UID@
virtual_uid_maps = static:@UID@
virtual_gid_maps = static:@UID@
`
	postfixMaster = `@ADDR@ inet n - n - - smtpd
cleanup unix n - n - 0 cleanup
qmgr unix n - n 300 1 qmgr
rewrite unix - - n - - trivial-rewrite
bounce unix - - n - 0 bounce
defer unix - - n - 0 bounce
trace unix - - n - 0 bounce
flush unix n - n 1000? 0 flush
proxymap unix - - n - - proxymap
error unix - - n - - error
retry unix - - n - - error
local unix - n n - - local
virtual unix - n n - - virtual
anvil unix - - n - 1 anvil
postlog unix-dgram n - n - 1 postlogd
`
	// The daemon has no -q flag, so an email that it leaves for a queue run never arrives.
	eximConfig = `primary_hostname = mx.shop.test
local_interfaces = <; @ADDR@
exim_path = @DIR@/bin/exim4
spool_directory = @DIR@/data
log_file_path = @DIR@/data/%slog
keep_environment = LD_PRELOAD : ^NSS_WRAPPER_
deliver_drop_privilege
tls_advertise_hosts =
acl_smtp_rcpt = accept domains = inbox.test
begin routers
bounces:
  driver = redirect
  domains = shop.test
  data = "|@FORWARD@"
  pipe_transport = command
users:
  driver = accept
  local_parts = ^user
  transport = maildir
begin transports
command:
  driver = pipe
maildir:
  driver = appendfile
  directory = @DIR@/data/Maildir
  maildir_format
`
	// mailUID is the ID of Debian's user and group "mail", as which both servers run.
	mailUID = 8
)

var receiptSecret = "whsec_" + base64.StdEncoding.EncodeToString([]byte("a secret only for this test"))

// mailServer is a Postfix, Exim or msmtpd instance in a directory of its own.
type mailServer struct {
	t         *testing.T
	dir, addr string
	command   []string
	stop      func()
}

// newMailServer prepares the directory of a server.
func newMailServer(t *testing.T) *mailServer {
	t.Helper()
	if os.Getuid() != 0 {
		t.Fatal("Postfix and Exim must be started by root")
	}
	dir, err := os.MkdirTemp("", "mail") // other users cannot enter t.TempDir
	if err != nil {
		t.Fatal(err)
	}
	s := &mailServer{t: t, dir: dir, addr: testkit.FreeAddress(t), stop: func() {}}
	t.Cleanup(func() {
		if s.stop(); t.Failed() {
			log := s.log()
			t.Logf("the mail server logged\n%s", log[max(0, len(log)-4000):])
		}
		_ = os.RemoveAll(dir)
	})
	script, err := filepath.Abs("../../examples/bounces/forward-bounce.py")
	if err != nil {
		t.Fatal(err)
	}
	setup := exec.Command("sh", "-ec", `cp -rL "$0" bin; cp "$1" bin; mkdir data queue
		cd queue; mkdir active bounce corrupt defer deferred flush hold incoming pid private public trace; cd ..
		chmod -R a+rX .; chown mail: data queue/*`, installedPath(t, "mail-servers"), script)
	setup.Dir = dir
	if out, err := setup.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return s
}

// writeConfig writes the server's files. receiver is the notifier that gets its bounces.
func (s *mailServer) writeConfig(receiver *service, files map[string]string) {
	s.t.Helper()
	files["secret"] = receiptSecret + "\n"
	fill := strings.NewReplacer("@DIR@", s.dir, "@ADDR@", s.addr, "@UID@", strconv.Itoa(mailUID),
		"@FORWARD@", s.dir+"/bin/forward-bounce.py "+receiver.url+"/v1/receipts/email.main "+s.dir+"/secret")
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(s.dir, name), []byte(fill.Replace(text)), 0o644); err != nil {
			s.t.Fatal(err)
		}
	}
}

func (s *mailServer) startPostfix(receiver *service, settings ...string) {
	s.t.Helper()
	s.writeConfig(receiver, map[string]string{"main.cf": postfixMain + strings.Join(settings, "\n"), "master.cf": postfixMaster})
	s.command = []string{"LD_LIBRARY_PATH=" + s.dir + "/bin", "TZ=UTC", s.dir + "/bin/master", "-c", s.dir, "-s"}
	s.start()
}

// startExim starts Exim. changes holds pairs of old and new text for its configuration.
func (s *mailServer) startExim(receiver *service, changes ...string) {
	s.t.Helper()
	config := strings.NewReplacer(changes...).Replace(eximConfig)
	s.writeConfig(receiver, map[string]string{
		"exim.conf": strings.Replace(config, "@ADDR@", "["+strings.Replace(s.addr, ":", "]:", 1), 1),
		"passwd":    "root:x:0:0::/:/bin/false\nDebian-exim:x:@UID@:@UID@::/:/bin/false\n",
		"group":     "root:x:0:\nDebian-exim:x:@UID@:\n",
	})
	s.command = []string{"LD_PRELOAD=libnss_wrapper.so", "NSS_WRAPPER_PASSWD=" + s.dir + "/passwd", "NSS_WRAPPER_GROUP=" + s.dir + "/group",
		s.dir + "/bin/exim4", "-C", s.dir + "/exim.conf", "-bdf"}
	s.start()
}

// start runs the server until s.stop is called. A shell ends it when its input closes, so it cannot outlive a killed
// test. The parent-death signal would not do that, because the servers clear it when they change their user.
func (s *mailServer) start() {
	s.t.Helper()
	cmd := exec.Command("sh", append([]string{"-c", `env -i "$@" >>output 2>&1 & cat; kill $!; wait`, "sh"}, s.command...)...)
	cmd.Dir = s.dir
	input, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		s.t.Fatal(err)
	}
	s.stop = func() { _, _ = input.Close(), cmd.Wait() }
	testkit.Eventually(s.t, "the mail server listens", s.isListening)
}

// stopPostfix stops Postfix so that it can start again. The master's children outlive it briefly. Their copy of its
// socket would pass for the new server, and their copy of its locks would make the new master exit.
func (s *mailServer) stopPostfix() {
	s.t.Helper()
	s.stop()
	for _, lock := range []string{"queue/pid/master.pid", "data/master.lock"} {
		if out, err := exec.Command("flock", "--wait", "60", filepath.Join(s.dir, lock), "true").CombinedOutput(); err != nil {
			s.t.Fatalf("wait for %s: %v: %s", lock, err, out)
		}
	}
	testkit.Eventually(s.t, "Postfix closes its port", func() bool { return !s.isListening() })
}

func (s *mailServer) isListening() bool {
	c, err := net.Dial("tcp", s.addr)
	return err == nil && c.Close() == nil
}

func (s *mailServer) log() (all []byte) {
	for _, name := range []string{"data/mainlog", "data/paniclog", "output"} {
		b, _ := os.ReadFile(filepath.Join(s.dir, name)) // it may not exist
		all = append(all, b...)
	}
	return all
}

// inbox returns the headers of the delivered emails, by delivery ID.
func (s *mailServer) inbox() map[string][]mail.Header {
	s.t.Helper()
	files, _ := filepath.Glob(s.dir + "/data/Maildir/new/*")
	inbox := map[string][]mail.Header{}
	for _, file := range files {
		b, err := os.ReadFile(file)
		if err != nil {
			s.t.Fatal(err)
		}
		m, err := mail.ReadMessage(bytes.NewReader(b))
		if err != nil {
			s.t.Fatalf("%s: %v", file, err)
		}
		id := m.Header.Get("X-Delivery")
		inbox[id] = append(inbox[id], m.Header)
	}
	return inbox
}
