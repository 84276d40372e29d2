package dashboard_test

import (
	"context"
	"maps"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/server/config"
	"github.com/notifier/notifier/internal/server/service"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

func loginPolicy(options string) []byte {
	return []byte("order: send_first\nexpires_after: 5m\nchannels: [{channel: email}]\ndata: {pin: {required: true" + options + "}}\n")
}

// onBothLedgers runs a test with a project that has an API key and the type login.
func onBothLedgers(t *testing.T, test func(*testing.T, *config.Project)) {
	for _, ledger := range []string{"sqlite", "postgres"} {
		t.Run(ledger, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			_, text := startSimulator(t, dir)
			p := loadProject(t, dir, config.FileName, fstest.MapFS{
				config.FileName:              {Data: []byte(text + "\napi_keys:\n" + apiKeyConfigLine("on-call", apiKey, "send, read, operate"))},
				"policies/login.yaml":        {Data: loginPolicy(", code: true")},
				"templates/login/email.yaml": {Data: []byte("subject: Login\ntext: '{{.pin}}'\nhtml: '<p>{{.pin}}</p>'\n")},
			})
			if ledger == "postgres" {
				p.LedgerFile, p.Ledger, p.Claims = "", servertest.SharedPostgres(t).Database(t), servertest.SharedRedis(t).URL()
				if _, err := service.Migrate(t.Context(), p.Settings, func(string) {}); err != nil {
					t.Fatal(err)
				}
			}
			test(t, p)
		})
	}
}

func TestSignOut_RevokesCopiedCookie(t *testing.T) {
	t.Parallel()
	onBothLedgers(t, func(t *testing.T, p *config.Project) {
		nodes := []*running{startService(t, p, service.Options{})}
		if p.LedgerFile == "" {
			nodes = append(nodes, startService(t, p, service.Options{}))
		}
		wantStatus := func(cookies map[string]string, status int) {
			t.Helper()
			for _, node := range nodes {
				browser := node.signIn(t)
				browser.cookies = cookies
				browser.get(t, "/policies").wantText(t, status)
			}
		}
		user, colleague := nodes[0].signIn(t), nodes[0].signIn(t)
		copied := maps.Clone(user.cookies)
		wantStatus(copied, http.StatusOK)
		user.submitForm(t, "/policies", "", nil).wantText(t, http.StatusOK, "Sign in")
		wantStatus(copied, http.StatusUnauthorized)

		nodes[0].signIn(t).submitForm(t, "/policies", "", nil) // prunes only outdated revocations
		nodes[0].end()
		nodes[0] = startService(t, p, service.Options{})
		wantStatus(copied, http.StatusUnauthorized)
		wantStatus(colleague.cookies, http.StatusOK)
	})
}

// stallingSessions is a session store that stops responding while stalled is set.
type stallingSessions struct {
	stalled bool
	revoked map[[32]byte]bool
}

func (s *stallingSessions) SessionRevoked(ctx context.Context, digest [32]byte) (bool, error) {
	if s.stalled {
		<-ctx.Done()
		return false, ctx.Err()
	}
	return s.revoked[digest], nil
}

func (s *stallingSessions) RevokeSession(ctx context.Context, digest [32]byte, _ time.Time) error {
	_, err := s.SessionRevoked(ctx, digest)
	if err == nil {
		s.revoked[digest] = true
	}
	return err
}

// A ledger outage neither revives a revoked session nor locks operators out.
func TestSession_LedgerOutage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		store := &stallingSessions{revoked: map[[32]byte]bool{}}
		cfg := newFake(t).config(testAPIKeys()...)
		cfg.Sessions = store
		user, copied := newSite(cfg), newSite(cfg)
		signIn := func() {
			t.Helper()
			form := url.Values{"token": {user.get(t, "/").token()}, "key": {"looks"}}
			user.do(t, http.MethodPost, "/sign-in", form)
			user.get(t, "/").wantText(t, http.StatusOK, "No problems detected")
		}
		signIn()
		copied.cookies = maps.Clone(user.cookies)
		user.submitForm(t, "/", "", nil)
		signIn()

		store.stalled = true
		copied.get(t, "/").wantText(t, http.StatusUnauthorized)
		user.get(t, "/").wantText(t, http.StatusUnauthorized, "ledger is unavailable")
		signIn()
		time.Sleep(30 * time.Minute)
		user.get(t, "/").wantText(t, http.StatusUnauthorized)
		signIn()
		user.submitForm(t, "/", "", nil).wantText(t, http.StatusServiceUnavailable, "Signing out failed")

		store.stalled = false
		copied.cookies = maps.Clone(user.cookies)
		user.submitForm(t, "/", "", nil).wantText(t, http.StatusOK, "Sign in")
		copied.get(t, "/").wantText(t, http.StatusUnauthorized)
	})
}

// Content is hidden if its policy declared secret data at acceptance, or does so now.
func TestContent_StaysSecretAfterPolicyChange(t *testing.T) {
	t.Parallel()
	onBothLedgers(t, func(t *testing.T, p *config.Project) {
		node := startService(t, p, service.Options{})
		user := node.signIn(t)
		const pin = "pin-271828"
		sendUnder := func(key, options string) (page string) {
			t.Helper()
			if err := os.WriteFile(filepath.Join(p.PoliciesDir, "login.yaml"), loginPolicy(options), 0o600); err != nil {
				t.Fatal(err)
			}
			if err := node.service.Reload(t.Context(), loadProject(t, filepath.Dir(p.Source), config.FileName, nil)); err != nil {
				t.Fatal(err)
			}
			var n notifier.Notification
			node.callAPI(t, apiKey, http.MethodPost, "/v1/notifications",
				`{"type": "login", "recipient": "u", "to": {"email": [{"address": "ann@example.com"}]}, "data": {"pin": "`+pin+`"}}`, &n, "Idempotency-Key", key)
			return "/notifications/" + n.ID.String()
		}
		wantVisible := func(page string, want bool) {
			t.Helper()
			for _, path := range []string{page, page + "/mail/0"} {
				if got := strings.Contains(user.get(t, path).Body.String(), pin); got != want {
					t.Errorf("%s: got visible=%t, want %t", path, got, want)
				}
			}
		}
		code, secret, plain := sendUnder("a", ", code: true"), sendUnder("b", ", secret: true"), sendUnder("c", "")
		wantVisible(code, false)
		wantVisible(secret, false)
		wantVisible(plain, true)
		user.get(t, code).wantText(t, http.StatusOK, "declared secret data")

		// The plain delivery was stored without a mark as secret, so the new policy must hide it.
		sendUnder("d", ", code: true")
		wantVisible(plain, false)
	})
}
