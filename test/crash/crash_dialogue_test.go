package crash

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/mailserver"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// dialogueRow is the result of a claim_first email whose node is killed, or frozen past its lease, at one stage of its
// SMTP dialogue.
type dialogueRow struct {
	// The node stops while the server withholds its reply at stage, or else at the engine's fault point.
	stage mailserver.Stage
	point string

	copies int // complete or partial texts at the mail server
	state  notifier.State
}

// dialogueMatrix applies to a kill and a freeze alike. Only the moment between the permit and the text loses the email.
var dialogueMatrix = [...]dialogueRow{
	{stage: mailserver.Connect, copies: 1, state: notifier.StateSent},
	{stage: mailserver.Hello, copies: 1, state: notifier.StateSent},
	{stage: mailserver.Mail, copies: 1, state: notifier.StateSent},
	{stage: mailserver.Rcpt, copies: 1, state: notifier.StateSent},
	{stage: mailserver.Data, copies: 1, state: notifier.StateSent},
	{point: "permit.before", copies: 1, state: notifier.StateSent},
	{point: "permit.after", copies: 0, state: notifier.StateUnknown},
	{stage: mailserver.Dot, copies: 1, state: notifier.StateUnknown},
}

func (r dialogueRow) name() string { return string(r.stage) + r.point }

// dialogue is one claim_first email, with its own mail server and installation.
type dialogue struct {
	t      *testing.T
	server *mailserver.Server
	// dir is the installation, and faults is the directory from which its nodes read injected faults.
	dir, faults string
	message     e2e.Message
}

// newDialogue writes an installation. Its frequency cap of one would block the retry if a count leaked. The text is
// too long to stay in the sender's buffer.
func newDialogue(t *testing.T, lease, sendTimeout string) *dialogue {
	d := &dialogue{t: t, server: mailserver.Start(t, mailserver.Config{}), dir: t.TempDir(), faults: t.TempDir()}
	d.message = e2e.Message{Key: "victim", Type: "note", Recipient: "u_1", To: e2e.AddressesFor(nil, "email", 1)}
	testkit.WriteFiles(t, d.dir, map[string]string{
		e2e.ConfigName: fmt.Sprintf("listen: {http: \"${%s}\"}\nledger: sqlite:notifier.db\n"+
			"channels: {email: {main: {smtp: \"smtp://%s\", tls: none, from: no-reply@example.com}}}\n", e2e.ListenVariable, d.server.Addr()),
		"policies/note.yaml": fmt.Sprintf("order: claim_first\nexpires_after: 1h\nlease: %s\nchannels: [{channel: email, send_timeout: %s}]\n"+
			"caps: [{name: daily, limit: 1, window: 24h}]\n", lease, sendTimeout),
		"templates/note/email.yaml": "subject: Note\ntext: " + strings.Repeat("This is one line of a long email. ", 500) + "\n",
	})
	return d
}

func (d *dialogue) faultEnv() string { return "NOTIFIER_FAULT_DIR=" + d.faults }

// sendUntil sends the email through s, and returns once its dialogue waits at the row's stage.
func (d *dialogue) sendUntil(s *e2e.Server, row dialogueRow) (id string, release func()) {
	d.t.Helper()
	var isReached func() bool
	if row.point == "" {
		hold := d.server.Hold(row.stage)
		isReached = hold.IsReached
		release = hold.Release
	} else {
		a := &arena{t: d.t, faults: d.faults}
		fault := a.armFault(d.message.Key, row.point, "hold")
		isReached = func() bool { return fileExists(fault + ".struck") }
		release = func() { a.releaseFault(fault) }
	}
	id = s.MustSend(d.message, false)
	testkit.Eventually(d.t, "the dialogue reaches "+row.name(), isReached)
	return id, release
}

// check compares the result with a row, once the server has read all that the stopped nodes wrote.
func (d *dialogue) check(want dialogueRow, n notifier.Notification) {
	d.t.Helper()
	testkit.Eventually(d.t, "every connection has closed", func() bool { return d.server.Connections() == 0 })
	got := n.Deliveries[0]
	if copies := d.server.Copies(d.message.Address()); copies != want.copies || got.State != want.state || got.PossibleEffects != 1 {
		d.t.Errorf("got %d copies and %+v, want %d copies, the state %s and one possible effect", copies, got, want.copies, want.state)
	}
}

func TestCrashDialogue_SQLite(t *testing.T) {
	t.Parallel()
	bin := testkit.Binary(t, "faultpoint")
	for _, row := range dialogueMatrix {
		if !e2e.RunsEveryCell() && row.point != "permit.before" {
			continue
		}
		t.Run(row.name(), func(t *testing.T) {
			t.Parallel()
			d := newDialogue(t, "2m", "5m")
			s := e2e.NewServer(t, bin, d.dir, d.faultEnv())
			s.Start()
			id, release := d.sendUntil(s, row)
			s.Kill()
			release()
			s.Start()
			notes := s.AwaitFinished([]string{id})
			s.KillAndCheckInvariants(nil, nil)
			d.check(row, notes[0])
		})
	}
}

// A second node takes over from one that is killed or frozen. A frozen node then continues its dialogue.
func TestCrashDialogue_Postgres(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	bin := testkit.Binary(t, "faultpoint")
	for _, row := range dialogueMatrix {
		for fault, signal := range map[string]syscall.Signal{"killed": syscall.SIGKILL, "frozen": syscall.SIGSTOP} {
			t.Run(row.name()+"/"+fault, func(t *testing.T) {
				t.Parallel()
				// Only a permit makes the second node wait for the send timeout.
				sendTimeout := "5m"
				if row.state == notifier.StateUnknown {
					sendTimeout = "10s"
				}
				d := newDialogue(t, "3s", sendTimeout)
				database, redis := e2e.LedgerDatabase(t), servertest.NewRedis(t)
				c := e2e.NewCluster(t, bin, d.dir, 1, database, database, redis.URL(), d.faultEnv())
				first := c.Nodes[0]
				id, release := d.sendUntil(first, row)
				c.RequireNoError(first.Cmd.Process.Signal(signal))
				if signal == syscall.SIGKILL {
					first.AwaitDeath()
				}

				second := e2e.NewServer(t, bin, e2e.NodeFolder(t, d.dir, database, redis.URL()))
				second.Start()
				notes := second.AwaitFinished([]string{id})
				c.RequireNoError(redis.Flush()) // only the ledger can stop the first node now
				release()
				if signal == syscall.SIGSTOP {
					c.RequireNoError(first.Cmd.Process.Signal(syscall.SIGCONT))
					first.Stop()
				}
				second.Stop()
				d.check(row, notes[0])
				c.CheckLedger()
			})
		}
	}
}

// The attempt has its claim when Redis fails, and the permit alone prevents a duplicate.
func TestCrashDialogue_RedisFailsAtThePermit(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	bin := testkit.Binary(t, "faultpoint")
	for fault, inject := range map[string]func(*servertest.Redis) error{"killed": (*servertest.Redis).Kill, "flushed": (*servertest.Redis).Flush} {
		t.Run(fault, func(t *testing.T) {
			t.Parallel()
			d := newDialogue(t, "2m", "5m")
			database, redis := e2e.LedgerDatabase(t), servertest.NewRedis(t)
			c := e2e.NewCluster(t, bin, d.dir, 2, database, database, redis.URL(), d.faultEnv())
			row := dialogueRow{point: "permit.before", copies: 1, state: notifier.StateSent}
			id, release := d.sendUntil(c.Nodes[0], row)
			c.RequireNoError(inject(redis))
			release()
			notes := c.Nodes[0].AwaitFinished([]string{id})
			c.EachNode((*e2e.Server).Kill)
			d.check(row, notes[0])
			c.CheckLedger()
		})
	}
}

// The dialogue of an email with a single attempt lasts longer than its lease, while another node sweeps.
func TestCrashDialogue_OutlastsItsLease(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	const lease = 6 * time.Second
	d := newDialogue(t, lease.String()+"\nretry: {max_attempts: 1}", "5m")
	database := e2e.LedgerDatabase(t)
	c := e2e.NewCluster(t, testkit.Binary(t, "faultpoint"), d.dir, 2, database, database, servertest.NewRedis(t).URL())
	row := dialogueRow{stage: mailserver.Rcpt, copies: 1, state: notifier.StateSent}
	id, release := d.sendUntil(c.Nodes[0], row)
	time.Sleep(lease * 3 / 2)
	release()
	notes := c.Nodes[0].AwaitFinished([]string{id})
	c.EachNode((*e2e.Server).Kill)
	d.check(row, notes[0])
	c.CheckLedger()
}
