package service_test

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/notifier/notifier/internal/server/config"
	"github.com/notifier/notifier/internal/server/service"
	"github.com/notifier/notifier/internal/testkit"
)

// mailer is a node whose email types and API keys change from one start or reload to the next.
type mailer struct {
	node
	settings string
	stop     func()
}

// emailTypes maps a type to the further fields of its policy.
type emailTypes map[string]string

const withLinks = "unsubscribe: true\n"

// onEachLedger runs a test with SQLite and with Postgres.
func onEachLedger(t *testing.T, test func(*mailer)) {
	for _, name := range []string{"sqlite", "postgres"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := &mailer{node: node{t: t, dir: t.TempDir()}, stop: func() {}}
			m.settings = anyPorts + "public_url: https://notify.example.com\nchannels:\n  email:\n" + emailAccount("main", startSimulator(t), "")
			if name == "postgres" {
				_, stores := newMigratedStores(t)
				m.settings += stores
			}
			defer func() { m.stop() }()
			test(m)
		})
	}
}

func (m *mailer) loadProject(types emailTypes, keys ...string) *config.Project {
	m.t.Helper()
	noError(m.t, os.RemoveAll(filepath.Join(m.dir, "policies")))
	files := map[string]string{config.FileName: m.settings, "templates/note/email.yaml": "subject: Hi\ntext: Hi\n"}
	if len(keys) > 0 {
		files[config.FileName] += "api_keys:\n" + strings.Join(keys, "")
	}
	for typ, fields := range types {
		files["policies/"+typ+".yaml"] = "order: claim_first\nchannels: [{template: note, channel: email}]\n" + fields
	}
	testkit.WriteFiles(m.t, m.dir, files)
	p, err := config.Load(config.Sources{File: filepath.Join(m.dir, config.FileName)}, os.Getenv)
	noError(m.t, err)
	noError(m.t, p.Unusable())
	return p
}

// apiKeyEntry returns an entry of api_keys whose secret is its name.
func apiKeyEntry(name, fields string) string {
	return fmt.Sprintf("- {name: %s, %s, scopes: [send, read, operate], sha256: %s}\n", name, fields, testkit.HashKey(name))
}

func (m *mailer) tryRestart(types emailTypes, keys ...string) error {
	m.t.Helper()
	m.stop()
	s, err := service.Open(m.t.Context(), m.loadProject(types, keys...), service.Options{Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		return err
	}
	m.Service = s
	drain := runService(m.t, s)
	m.stop = sync.OnceFunc(func() {
		drain()
		noError(m.t, s.Close())
	})
	return nil
}

func (m *mailer) restart(types emailTypes, keys ...string) {
	m.t.Helper()
	noError(m.t, m.tryRestart(types, keys...))
}

func (m *mailer) tryReload(types emailTypes, keys ...string) error {
	m.t.Helper()
	return m.Reload(m.t.Context(), m.loadProject(types, keys...))
}

// mail sends an email to ann, and checks the state in which it ends.
func (m *mailer) mail(typ, key, state string, headers ...string) {
	m.t.Helper()
	m.expectResponse(`"counts":{"`+state+`":1}`, postNotification, notificationJSON(typ, key, toEmail("")), headers...)
}

// unsubscribe suppresses a type for ann, and returns the suppression's ID.
func (m *mailer) unsubscribe(typ string, headers ...string) string {
	m.t.Helper()
	body := fmt.Sprintf(`{"address": "ann@example.com", "cause": "unsubscribe", "type": %q}`, typ)
	return regexp.MustCompile(`sup_\w+`).FindString(m.expectResponse("sup_", "POST /v1/suppressions", body, headers...))
}

// wantHeld sends an email to ann, and checks that it waits for renamed_from.
func (m *mailer) wantHeld(typ, key string) {
	m.t.Helper()
	m.expectResponse(`"reason":"possible_rename"`, postNotification, notificationJSON(typ, key, toEmail("")), "Prefer", "wait=1")
}

func TestRename_HoldsMessagesUntilItIsDeclared(t *testing.T) {
	t.Parallel()
	onEachLedger(t, func(m *mailer) {
		m.restart(emailTypes{"digest": withLinks, "news": withLinks})
		m.unsubscribe("digest")

		types := emailTypes{"weekly": withLinks, "news": withLinks, "invoice": "", "code": "sign_in: true\nexpires_after: 10m\ndata: {code: {code: true}}\n"}
		m.restart(types)
		m.wantHeld("weekly", "a")
		m.wantHeld("invoice", "b")
		m.mail("news", "c", "sent")
		withCode := strings.Replace(notificationJSON("code", "d", toEmail("")), "{", `{"data": {"code": "123456"}, `, 1)
		m.expectResponse(`"counts":{"sent":1}`, postNotification, withCode)
		toBob := strings.ReplaceAll(notificationJSON("weekly", "e", toEmail("")), "ann", "bob")
		m.expectResponse(`"counts":{"sent":1}`, postNotification, toBob)
		m.restart(types)
		m.expectResponse("weekly may replace digest; set renamed_from", "GET /statusz", "")
		m.expectResponse("weekly may replace digest; set renamed_from", "GET /", "")

		types["weekly"] += "renamed_from: [digest]\n"
		types["invoice"] += "renamed_from: []\n"
		noError(m.t, m.tryReload(types))
		m.mail("weekly", "a", "suppressed")
		m.mail("invoice", "b", "sent")
		m.restart(types)
		m.expectResponse("ok", "GET /statusz", "")
	})
}

func TestRename_HoldEndsWhenTheTypeReturns(t *testing.T) {
	t.Parallel()
	onEachLedger(t, func(m *mailer) {
		m.restart(emailTypes{"advent": withLinks})
		m.unsubscribe("advent")
		noError(m.t, m.tryReload(emailTypes{"offers": withLinks}))
		m.wantHeld("offers", "a")
		noError(m.t, m.tryReload(emailTypes{"offers": withLinks, "advent": withLinks}))
		m.mail("offers", "a", "sent")
		m.mail("advent", "b", "suppressed")
	})
}

func TestRename_HoldsNothingAfterHarmlessChanges(t *testing.T) {
	t.Parallel()
	onEachLedger(t, func(m *mailer) {
		m.restart(emailTypes{"digest": withLinks, "bill": "", "draft": withLinks})
		m.unsubscribe("digest")
		m.unsubscribe("draft")
		types := emailTypes{"weekly": withLinks + "renamed_from: [digest]\n", "offers": withLinks, "draft": withLinks}
		noError(m.t, m.tryReload(types))
		m.mail("offers", "a", "sent")

		// One change removes a type, and a later one adds another.
		delete(types, "draft")
		m.restart(types)
		types["tips"] = withLinks
		m.restart(types)
		m.mail("tips", "b", "sent")
		m.expectResponse("ok", "GET /statusz", "")
	})
}

func TestRename_AppliesAfterARollback(t *testing.T) {
	t.Parallel()
	onEachLedger(t, func(m *mailer) {
		m.restart(emailTypes{"digest": withLinks})
		m.restart(emailTypes{"weekly": withLinks + "renamed_from: [digest]\n"})
		m.unsubscribe("weekly")
		m.restart(emailTypes{"digest": withLinks})
		m.mail("digest", "a", "suppressed")

		m.restart(emailTypes{"digest": withLinks, "weekly": withLinks + "renamed_from: []\n"})
		m.mail("digest", "b", "sent")
		m.mail("weekly", "c", "suppressed")
	})
}

// In a blue-green deploy, the old node keeps running, and learns of the rename only from the ledger.
func TestRename_ReachesANodeThatIsRunning(t *testing.T) {
	t.Parallel()
	_, stores := newMigratedStores(t)
	settings := anyPorts + "public_url: https://notify.example.com\nchannels:\n  email:\n" + emailAccount("main", startSimulator(t), "") + stores
	start := func(types emailTypes) *mailer {
		m := &mailer{node: node{t: t, dir: t.TempDir()}, settings: settings, stop: func() {}}
		m.restart(types)
		return m
	}
	blue := start(emailTypes{"digest": withLinks})
	defer blue.stop()
	blue.mail("digest", "a", "sent")
	green := start(emailTypes{"weekly": withLinks + "renamed_from: [digest]\n"})
	green.unsubscribe("weekly")
	green.stop()
	time.Sleep(time.Second) // how long a node may miss a rename
	blue.mail("digest", "b", "suppressed")
}

func TestRename_KeyOfTheNewNameManagesOldSuppressions(t *testing.T) {
	t.Parallel()
	onEachLedger(t, func(m *mailer) {
		m.restart(emailTypes{"digest": ""})
		id := m.unsubscribe("digest")
		const renamed = "renamed_from: [digest]\n"
		keys := []string{apiKeyEntry("weekly", "tenant: default, types: [weekly]"), apiKeyEntry("other", "tenant: default, types: [other]")}
		m.restart(emailTypes{"weekly": renamed, "daily": renamed, "other": ""}, keys...)
		m.callAs("weekly", id, "GET /v1/suppressions?type=weekly", "")
		if got := m.callAs("other", "", "GET /v1/suppressions", ""); strings.Contains(got, id) {
			m.t.Errorf("a key of another type got %s", got)
		}
		m.callAs("weekly", "forbidden", "DELETE /v1/suppressions/"+id, "") // it blocks daily too

		noError(m.t, m.tryReload(emailTypes{"weekly": renamed, "other": ""}, keys...))
		m.callAs("other", "forbidden", "DELETE /v1/suppressions/"+id, "")
		m.callAs("weekly", "ended_at", "DELETE /v1/suppressions/"+id, "")
	})
}
