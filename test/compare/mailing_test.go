//go:build measure

package compare

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/mailserver"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

const (
	mailingSize  = 1500
	mailingKills = 10
	// mailingTime is how long the application takes to submit a mailing.
	mailingTime = (mailingKills + 1) * faultInterval
	// replyLatency gives a dialogue of one second on an open connection, which has four replies.
	replyLatency = 250 * time.Millisecond
)

// TestMailing kills nodes during a mailing over SMTP, and counts at the mail server. If NOTIFIER_PREVIOUS names the binary
// of another release, that release sends the same mailings.
//
// The kills are so frequent that three can interrupt one email, after which send_first gives up. The test therefore fails
// only on a claim_first duplicate, or a loss that the ledger does not report.
func TestMailing(t *testing.T) {
	var all report
	for i := range *runs {
		t.Run(fmt.Sprint("run ", i+1), func(t *testing.T) {
			r := &run{t: t}
			mailings := r.newMailings(testkit.Binary(t), os.Getenv("NOTIFIER_PREVIOUS"))
			r.forEachSender((*sender).start)
			var running sync.WaitGroup
			for _, m := range mailings {
				running.Go(m.submit)
				running.Go(m.killNodes)
			}
			running.Wait()
			r.drain()
			kills := fault{name: "node killed during a mailing", times: mailingKills}
			for _, m := range mailings {
				c := m.cost()
				m.check(c)
				all.add(kills, m.nodes[0].name, c)
			}
		})
		t.Logf("the lowest and highest figures after %d of %d runs (emails in flight are not counted):\n%s", i+1, *runs, &all)
	}
}

// A mailing is one installation with its own mail server.
type mailing struct {
	t         *testing.T
	server    *mailserver.Server
	nodes     []*sender
	submitted [mailingSize]time.Time
}

func (r *run) newMailings(current, previous string) (all []*mailing) {
	for _, order := range []notifier.Order{notifier.OrderSendFirst, notifier.OrderClaimFirst} {
		all = append(all, r.newMailing(order, "SQLite", current, 1), r.newMailing(order, "three nodes", current, 3))
		if previous != "" {
			all = append(all, r.newMailing(order, "SQLite, previous release", previous, 1), r.newMailing(order, "three nodes, previous release", previous, 3))
		}
	}
	return all
}

// mailingConfig leaves every limit at its default.
const mailingConfig = `%s
listen: {http: %q}
channels:
  email:
    main: {smtp: "smtp://%s", tls: none, from: no-reply@example.com}
`

// mailingPolicy shortens the send timeout, for which an interrupted email with a permit stays unfinished.
const mailingPolicy = "order: %s\nchannels: [{channel: email, send_timeout: 1m}]\nexpires_after: 1h\n"

// newMailing prepares an installation. Several nodes share Postgres and Redis.
func (r *run) newMailing(order notifier.Order, name, binary string, nodes int) *mailing {
	m := &mailing{t: r.t, server: mailserver.Start(r.t, mailserver.Config{Latency: replyLatency})}
	stores := "ledger: sqlite:notifier.db"
	if nodes > 1 {
		stores = fmt.Sprintf("ledger: %s\nclaims: %s", servertest.NewPostgres(r.t).Database(r.t), servertest.NewRedis(r.t).URL())
	}
	for range nodes {
		dir := r.t.TempDir()
		s := r.newSender(fmt.Sprintf("%s, %s", order, name))
		s.order = order
		testkit.WriteFiles(r.t, dir, map[string]string{
			"notifier.yaml":             fmt.Sprintf(mailingConfig, stores, s.address, m.server.Addr()),
			"policies/news.yaml":        fmt.Sprintf(mailingPolicy, order),
			"templates/news/email.yaml": "subject: News\ntext: Our shop has new opening hours.\n",
		})
		s.serveWith(r.t, binary, dir)
		m.nodes = append(m.nodes, s)
	}
	r.senders = append(r.senders, m.nodes...)
	return m
}

func mailbox(n int) string { return fmt.Sprintf("reader%d@example.com", n) }

// submit sends the mailing's requests to the nodes in turn, at a steady rate.
func (m *mailing) submit() {
	var requests sync.WaitGroup
	began := time.Now()
	for n := range mailingSize {
		time.Sleep(time.Until(began.Add(mailingTime * time.Duration(n) / mailingSize)))
		m.submitted[n] = time.Now()
		requests.Go(func() {
			s := m.nodes[n%len(m.nodes)]
			body := fmt.Sprintf(`{"type": "news", "recipient": %q, "to": {"email": %[1]q}}`, mailbox(n))
			if err := s.submit(mailbox(n), body); err != nil {
				m.t.Errorf("%s did not accept a message: %v", s.name, err)
			}
		})
	}
	requests.Wait()
}

// killNodes kills and restarts the nodes in turn, while the mailing is being submitted.
func (m *mailing) killNodes() {
	began := time.Now()
	for n := range mailingKills {
		time.Sleep(time.Until(began.Add(time.Duration(n+1)*faultInterval + rand.N(time.Second))))
		s := m.nodes[n%len(m.nodes)]
		err := s.stop(syscall.SIGKILL)
		if err == nil {
			err = s.start()
		}
		if err != nil {
			m.t.Errorf("%s: %v", s.name, err)
			return
		}
	}
}

func (m *mailing) cost() cost {
	c := cost{accepted: mailingSize}
	for n, submitted := range m.submitted {
		arrivals := m.server.Arrivals(mailbox(n))
		if len(arrivals) == 0 {
			c.lost++
			continue
		}
		c.duplicates += len(arrivals) - 1
		c.slowest = max(c.slowest, arrivals[0].Sub(submitted))
	}
	return c
}

func (m *mailing) check(c cost) {
	s := m.nodes[0]
	if c.duplicates > 0 && s.order == notifier.OrderClaimFirst {
		m.t.Errorf("%s sent %d duplicates", s.name, c.duplicates)
	}
	list, err := exec.Command(s.command[0], "list", "-server", "http://"+s.address, "-state", "unknown,dead", "-csv").Output()
	requireNoError(m.t, err)
	if reported := bytes.Count(list, []byte("\n")) - 1; c.lost > max(reported, 0) {
		m.t.Errorf("%s lost %d emails, but reports only %d as unknown or dead", s.name, c.lost, reported)
	}
}
