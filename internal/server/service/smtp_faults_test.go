package service_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
)

// smtpAccount returns the settings of an account on sim. extra holds further settings.
func smtpAccount(name string, sim *simulate.Server, password, extra string) string {
	f := sim.Files()
	return fmt.Sprintf("    %s: {smtp: 'smtp://%s:%s@%s', ca_file: %q, from: a@example.com, %s}\n", name, f.SMTPUser, password, sim.SMTPAddr(), f.CAFile, extra)
}

const emailSection = "channels:\n  email:\n"

// startSMTPNode serves the type invoice, which is retried promptly, on the email account main.
func startSMTPNode(t *testing.T, accounts string) *node {
	t.Helper()
	n := startNode(t, emailSection+accounts, "email, account: main")
	const policy = "order: send_first\nexpires_after: 1h\nchannels: [{channel: email, account: main, template: note}]\nretry: {initial: 200ms, max: 400ms}\n"
	noError(t, os.WriteFile(filepath.Join(n.dir, "policies", "invoice.yaml"), []byte(policy), 0o600))
	n.reload(emailSection + accounts)
	return n
}

// postInvoice sends an email to name@example.com, with name as its key.
func (n *node) postInvoice(name string) {
	n.t.Helper()
	n.expectResponse(`"id"`, postNotification, notificationJSON("invoice", name, `"email": [{"address": "`+name+`@example.com"}]`), "Prefer", "wait=0")
}

// awaitText polls a path until its response contains want, and returns that response.
func (n *node) awaitText(want, path string) string {
	n.t.Helper()
	for end := time.Now().Add(time.Minute); ; time.Sleep(20 * time.Millisecond) {
		got := n.expectResponse("", "GET "+path, "", "Prefer", "wait=0")
		if strings.Contains(got, want) {
			return got
		}
		if time.Now().After(end) {
			n.t.Fatalf("%s: got %s, want %s", path, got, want)
		}
	}
}

func (n *node) awaitInvoice(name, want string) string {
	n.t.Helper()
	return n.awaitText(want, "/v1/notifications?key="+name)
}

const countedAsSent = `"counts":{"sent":1}`

func TestSMTP_RelayRejectsEverythingWithoutACause(t *testing.T) {
	t.Parallel()
	relay, backup := startSimulator(t), startSimulator(t)
	relay.SetFaults([]simulate.Fault{{Kind: simulate.FaultReply, Stage: simulate.StageDot, Status: 554, Reason: "Transaction failed"}})
	n := startSMTPNode(t, smtpAccount("main", relay, relay.Files().SMTPPassword, "failover: {to: backup}")+
		smtpAccount("backup", backup, backup.Files().SMTPPassword, ""))
	const emails = 12
	for i := range emails {
		n.postInvoice(fmt.Sprint("u", i))
	}
	n.awaitText("account:email.main: last response: 554 Transaction failed", "/readyz")

	relay.SetFaults(nil)
	for i := range emails {
		n.awaitInvoice(fmt.Sprint("u", i), countedAsSent)
	}
	arrived := 0
	for _, e := range relay.Effects() {
		if e.TookEffect {
			arrived++
		}
	}
	if arrived != emails || len(backup.Effects()) > 0 {
		t.Errorf("the relay delivered %d emails and the backup got %d, want %d and no failover", arrived, len(backup.Effects()), emails)
	}
}

func TestSMTP_OneAddressIsRejectedWithoutACause(t *testing.T) {
	t.Parallel()
	relay := startSimulator(t)
	relay.SetFaults([]simulate.Fault{{Kind: simulate.FaultReply, Address: "gone@example.com", Stage: simulate.StageRcpt, Status: 550, Reason: "Rejected"}})
	n := startSMTPNode(t, smtpAccount("main", relay, relay.Files().SMTPPassword, ""))
	n.postInvoice("gone")
	testkit.Eventually(t, "the email is retried after its third rejection", func() bool {
		return strings.Count(n.awaitInvoice("gone", `"counts":{"pending":1}`), `"outcome":"rejected"`) >= 3
	})
	n.postInvoice("ann")
	n.awaitInvoice("ann", countedAsSent)
	if got := n.awaitInvoice("gone", `"counts":{"rejected":1}`); !strings.Contains(got, `"state":"rejected","reason":"refused"`) {
		t.Errorf("got %s, want the reason refused", got)
	}
}

func TestSMTP_DailyLimitOfAHost(t *testing.T) {
	t.Parallel()
	for status, reply := range map[int]string{554: "5.7.1 <DATA>: Data command rejected: only 10 messages per day", 553: "sorry, too many emails (#5.7.1)"} {
		t.Run(reply, func(t *testing.T) {
			t.Parallel()
			host := startSimulator(t)
			host.SetFaults([]simulate.Fault{{Kind: simulate.FaultReply, Stage: simulate.StageData, Status: status, Reason: reply, Times: 1}})
			n := startSMTPNode(t, smtpAccount("main", host, host.Files().SMTPPassword, ""))
			n.postInvoice("ann")
			if got := n.awaitInvoice("ann", countedAsSent); !strings.Contains(got, `"outcome":"not_sent","reason":"throttled"`) {
				t.Errorf("got %s, want a throttled attempt", got)
			}
		})
	}
}

func TestSMTP_ReloadWithANewPasswordEndsTheLoginPause(t *testing.T) {
	t.Parallel()
	server := startSimulator(t)
	n := startSMTPNode(t, smtpAccount("main", server, "outdated", ""))
	n.postInvoice("before")
	n.awaitInvoice("before", `"provider_status":"535 `)

	n.reload(emailSection + smtpAccount("main", server, server.Files().SMTPPassword, ""))
	n.postInvoice("after")
	if got := n.awaitInvoice("after", countedAsSent); strings.Contains(got, `"provider_status":"535 `) {
		t.Errorf("the old password's rejection was applied to the new one: %s", got)
	}
	n.awaitInvoice("before", countedAsSent)
}
