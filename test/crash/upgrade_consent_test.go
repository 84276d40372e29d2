//go:build compat

package crash

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// The previous release stores random choices. It then continues on that ledger, and the current code on a migrated copy. Both
// must show the same data, and make the same decisions, also after further choices.
func TestUpgrade_ConsentIsUnchanged(t *testing.T) {
	for seed, ledger := range []string{"sqlite", "postgres", "sqlite", "postgres"} {
		t.Run(fmt.Sprintf("%s seed %d", ledger, seed), func(t *testing.T) {
			old := startConsentServer(t, ledger)
			old.chooseAtRandom(uint64(seed), 250)
			migrated := old.migrateCopy()
			compare := func(what string, read func(*consentServer) map[string]any) {
				t.Helper()
				want := read(old)
				if diff := cmp.Diff(want, read(migrated)); diff != "" {
					t.Fatalf("%s (-previous +current):\n%s", what, diff)
				}
			}
			compare("stored data", (*consentServer).readStoredData)
			compare("decisions", (*consentServer).sendToEveryone)
			for _, s := range []*consentServer{old, migrated} {
				s.chooseAtRandom(uint64(seed)+100, 60)
			}
			compare("decisions after further choices", (*consentServer).sendToEveryone)
		})
	}
}

const (
	people = 8
	signIn = "sign_in: true\nexpires_after: 10m\ndata: {code: {code: true}}\n"
)

var (
	consentTenants = []string{"shop", "bank"}
	smsSenders     = map[string]string{"main": "+15005550006", "spare": "MG00000000000000000000000000000001"}
	consentTypes   = []struct{ name, channel, account, settings string }{
		{"offer", "sms", "main", ""},
		{"reminder", "sms", "main", ""},
		{"survey", "sms", "spare", ""},
		{"login", "sms", "main", signIn},
		{"digest", "email", "main", ""},
		{"tips", "email", "main", ""},
		{"reset", "email", "main", signIn},
	}
	// awkwardTexts resemble the phrases in which the previous release stored facts.
	awkwardTexts = []string{"", "ticket 4711", "STOP, via account main", "asked (STOP)", "x (codes exempt)", ", via account spare, list 7",
		"(choice)", "STOP (sender +15005550006); dlv_01jabcdefghjkmnpqrstvwxyz0_0, via account main", "a (topic 3)", `it's 100% "ünï" \ _`}
)

// consentServer is a server with two tenants, whose API keys are their names.
type consentServer struct {
	*e2e.Server
	t        *testing.T
	sim      *simulate.Server
	sendGrid *e2e.SendGridWebhook
	database string // empty for SQLite
	claims   string
	began    time.Time
	// emails holds the sent emails, which provider events refer to.
	emails []notifier.Notification
	// requests numbers the idempotency keys and replies.
	requests int
}

func startConsentServer(t *testing.T, ledger string) *consentServer {
	s := &consentServer{t: t, sim: e2e.StartProviders(t), began: time.Now()}
	policies := map[string]string{}
	for _, typ := range consentTypes {
		policies[typ.name] = fmt.Sprintf("order: claim_first\nchannels: [{channel: %s, account: %s, template: note}]\n%s", typ.channel, typ.account, typ.settings)
	}
	dir := e2e.WriteInstallation(t, s.sim, 0, policies)
	testkit.WriteFiles(t, dir, map[string]string{"templates/note/sms.yaml": "text: Hi\n", "templates/note/email.yaml": "subject: Hi\ntext: Hi\n"})
	settings := "tenants: {shop: {events: {}}, bank: {events: {}}}\napi_keys:\n"
	for _, tenant := range consentTenants {
		settings += fmt.Sprintf("- {name: %[1]s, tenant: %[1]s, scopes: [send, read, operate, events], sha256: %s}\n", tenant, testkit.HashKey(tenant))
	}
	settings += "channels:\n  sms:\n"
	f := s.sim.Files()
	for account, sender := range smsSenders {
		settings += fmt.Sprintf("    %s: {provider: twilio, account_sid: %s, auth_token: %q, from: %q, endpoint: %q, allow_private: true}\n",
			account, f.TwilioAccountSID, f.TwilioAuthToken, sender, s.sim.HTTPURL())
	}
	e2e.ReplaceInConfig(t, dir, "channels:\n", settings)
	s.sendGrid = e2e.AddSendGridWebhook(t, dir)
	if ledger == "postgres" {
		s.database = servertest.SharedPostgres(t).Database(t)
		s.claims = servertest.NewRedis(t).URL()
		dir = e2e.NodeFolder(t, dir, s.database, s.claims)
		if _, stderr, code := e2e.RunToExit(previousBinary(t), dir, "migrate", "-events"); code != 0 {
			t.Fatalf("migrate: got exit code %d\n%s", code, stderr)
		}
	}
	s.Server = e2e.NewServer(t, previousBinary(t), dir)
	s.Start()
	return s
}

// migrateCopy starts the current code on a copy of the ledger.
func (s *consentServer) migrateCopy() *consentServer {
	t := s.t
	// An event gets its ID when it is published, so the copy must have none that is still to be published.
	for _, tenant := range consentTenants {
		last := s.send(tenant, 0, people).ID.String()
		testkit.Eventually(t, "all events are published", func() bool {
			return bytes.Contains(s.call(tenant, "GET", "/v1/events?limit=500", nil), []byte(last))
		})
	}
	s.Stop()
	dir := t.TempDir()
	e2e.RequireNoError(t, os.CopyFS(dir, os.DirFS(s.Dir)))
	if s.database != "" {
		database, err := servertest.SharedPostgres(t).CopyDatabase(s.database)
		e2e.RequireNoError(t, err)
		e2e.ReplaceInConfig(t, dir, s.database, database)
		e2e.ReplaceInConfig(t, dir, s.claims, servertest.NewRedis(t).URL())
	}
	expectExit(t, dir, 0, "", "migrate")
	migrated := *s
	migrated.emails = slices.Clone(s.emails)
	migrated.Server = e2e.NewServer(t, testkit.Binary(t), dir)
	s.Start()
	migrated.Start()
	return &migrated
}

// do sends a request, and returns the body of a response that is not a server error.
func (s *consentServer) do(req *http.Request) []byte {
	s.t.Helper()
	res, err := testkit.Client.Do(req)
	e2e.RequireNoError(s.t, err)
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if err != nil || res.StatusCode >= 300 && res.StatusCode != http.StatusConflict {
		s.t.Fatalf("%s %s: got %s %s, %v", req.Method, req.URL.Path, res.Status, body, err)
	}
	return body
}

// call sends an API request as a tenant, and returns the response's body.
func (s *consentServer) call(tenant, method, path string, request any) []byte {
	s.t.Helper()
	var body []byte
	if request != nil {
		body, _ = json.Marshal(request) // requests contain only strings
	}
	req, err := http.NewRequestWithContext(s.t.Context(), method, s.URL()+path, bytes.NewReader(body))
	e2e.RequireNoError(s.t, err)
	s.requests++
	req.Header.Set("Authorization", "Bearer "+tenant)
	req.Header.Set("Content-Type", "application/json")
	if path == "/v1/notifications" {
		req.Header.Set("Idempotency-Key", fmt.Sprint("k", s.requests))
		req.Header.Set("Prefer", "wait=5")
	}
	return s.do(req)
}

// send sends a message of the ith type, and returns it once it has finished.
func (s *consentServer) send(tenant string, i, person int) (n notifier.Notification) {
	s.t.Helper()
	typ := consentTypes[i]
	m := map[string]any{"type": typ.name, "recipient": fmt.Sprint("u", person), "to": e2e.AddressesFor(s.sim, typ.channel, person)}
	if typ.settings == signIn {
		m["data"] = map[string]string{"code": "123456"}
	}
	var accepted struct{ ID string }
	e2e.RequireNoError(s.t, json.Unmarshal(s.call(tenant, "POST", "/v1/notifications", m), &accepted))
	e2e.RequireNoError(s.t, json.Unmarshal(s.call(tenant, "GET", "/v1/notifications/"+accepted.ID, nil), &n))
	if !n.Deliveries[0].State.Finished() {
		s.t.Fatalf("%s has not finished: %+v", typ.name, n.Deliveries[0])
	}
	if typ.channel == "email" && n.State == notifier.StateSent {
		s.emails = append(s.emails, n)
	}
	return n
}

// reply posts a person's SMS to an account, as Twilio does.
func (s *consentServer) reply(account string, person int, text string) {
	s.t.Helper()
	s.requests++
	path := "/v1/receipts/sms." + account
	form := url.Values{"SmsStatus": {"received"}, "MessageSid": {fmt.Sprint("SM", s.requests)}, "From": {e2e.AddressOf(s.sim, "sms", person)},
		"To": {smsSenders[account]}, "Body": {text}}
	if account == "spare" {
		form.Set("To", "+15005550016")
		form.Set("MessagingServiceSid", smsSenders[account])
	}
	req, err := http.NewRequestWithContext(s.t.Context(), "POST", s.URL()+path, strings.NewReader(form.Encode()))
	e2e.RequireNoError(s.t, err)
	req.Header.Set("X-Twilio-Signature", simulate.TwilioSignature(s.sim.Files().TwilioAuthToken, path, form))
	s.do(req)
}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

// chooseAtRandom makes n random sends, choices of recipients, and changes by operators.
func (s *consentServer) chooseAtRandom(seed uint64, n int) {
	s.t.Helper()
	r := rand.New(rand.NewPCG(seed, 0))
	for range n {
		tenant := pick(r, consentTenants...)
		i := r.IntN(len(consentTypes))
		typ := consentTypes[i]
		person := r.IntN(people)
		suppression := map[string]any{"type": pick(r, typ.name, typ.name, typ.name, typ.name, ""), "cause": pick(r, "operator", "unsubscribe", "stop"),
			"evidence": pick(r, awkwardTexts...)}
		switch step := r.IntN(20); {
		case step < 6:
			s.send(tenant, i, person)
		case step < 7: // the provider knows of a STOP that notifier does not
			s.sim.SetFaults([]simulate.Fault{{Channel: "sms", Kind: simulate.FaultDeadToken, Reason: "21610"}})
			s.send(tenant, i, person)
			s.sim.SetFaults(nil)
		case step < 12:
			s.reply(pick(r, "main", "main", "spare"), person, pick(r, "STOP", "Stop.", "START", "START", "STOP (sender x)"))
		case step < 15 && len(s.emails) > 0:
			events := e2e.SendGridEvents(pick(r, "unsubscribe", "group_unsubscribe", "group_unsubscribe", "group_resubscribe", "group_resubscribe"), pick(r, s.emails...))
			events[0].Group = pick(r, "7", "8")
			events[0].Timestamp = time.Now().Unix()
			e2e.RequireNoError(s.t, s.sendGrid.Post(s.Server, events))
		case step < 16:
			suppression["address"] = e2e.AddressOf(s.sim, typ.channel, person)
			s.call(tenant, "POST", "/v1/suppressions", suppression)
		case step < 17:
			suppression["addresses"] = []string{e2e.AddressOf(s.sim, typ.channel, person), e2e.AddressOf(s.sim, typ.channel, r.IntN(people))}
			s.call(tenant, "POST", "/v1/suppression-imports", suppression)
		default:
			s.removeSuppressions(tenant, e2e.AddressOf(s.sim, typ.channel, person), typ.name, pick(r, awkwardTexts...))
		}
	}
}

// removeSuppressions ends the suppressions that block a type for an address.
func (s *consentServer) removeSuppressions(tenant, address, typ, why string) {
	var list struct{ Suppressions []struct{ ID, Type string } }
	e2e.RequireNoError(s.t, json.Unmarshal(s.call(tenant, "GET", "/v1/suppressions?address="+url.QueryEscape(address), nil), &list))
	for _, found := range list.Suppressions {
		if found.Type == typ || found.Type == "" {
			s.call(tenant, "DELETE", "/v1/suppressions/"+found.ID+"?why="+url.QueryEscape(why), nil)
		}
	}
}

// sendToEveryone returns the decision for each tenant, type and person, as the provider's log confirms it.
func (s *consentServer) sendToEveryone() map[string]any {
	decisions := map[string]any{}
	counts := map[notifier.State]int{}
	for _, tenant := range consentTenants {
		for i, typ := range consentTypes {
			for person := range people {
				before := len(s.sim.Effects())
				d := s.send(tenant, i, person).Deliveries[0]
				decisions[fmt.Sprint(tenant, " ", typ.name, " ", person)] = fmt.Sprint(d.State, " ", d.Reason, " ", len(s.sim.Effects())-before)
				counts[d.State]++
			}
		}
	}
	if counts[notifier.StateSent] < 10 || counts[notifier.StateSuppressed] < 10 {
		s.t.Errorf("got the states %v, want a mix of sent and suppressed", counts)
	}
	return decisions
}

var (
	typesSection = regexp.MustCompile(`(?s)<section id="types".*?</section>`)
	formToken    = regexp.MustCompile(`name="token" value="([^"]+)"`)
	numberCell   = regexp.MustCompile(`>([\d,]+)(?:</a>)?</td>`)
)

// readOverview signs in to the dashboard, and returns its first page.
func (s *consentServer) readOverview(tenant string) []byte {
	jar, _ := cookiejar.New(nil) // never fails
	browser := &http.Client{Transport: testkit.Client.Transport, Jar: jar}
	read := func(res *http.Response, err error) []byte {
		e2e.RequireNoError(s.t, err)
		defer res.Body.Close()
		page, err := io.ReadAll(res.Body)
		e2e.RequireNoError(s.t, err)
		return page
	}
	token := formToken.FindSubmatch(read(browser.Get(s.URL() + "/sign-in")))[1]
	return read(browser.PostForm(s.URL()+"/sign-in", url.Values{"token": {string(token)}, "key": {tenant}}))
}

// readStoredData returns each tenant's lists, events, usage and statistics.
func (s *consentServer) readStoredData() map[string]any {
	data := map[string]any{}
	period := url.Values{"since": {s.began.Add(-time.Hour).Format(time.RFC3339)}, "until": {s.began.Add(time.Hour).Format(time.RFC3339)}}.Encode()
	for _, tenant := range consentTenants {
		for _, path := range []string{"/v1/suppressions?limit=500", "/v1/suppressions?limit=500&ended=true", "/v1/notifications?limit=100&" + period,
			"/v1/events?limit=500", "/v1/usage?" + period} {
			var response any
			e2e.RequireNoError(s.t, json.Unmarshal(s.call(tenant, "GET", path, nil), &response))
			data[tenant+" "+path] = response
		}
		var counts []string
		for _, cell := range numberCell.FindAllSubmatch(typesSection.Find(s.readOverview(tenant)), -1) {
			counts = append(counts, string(cell[1]))
		}
		if len(counts) < len(consentTypes) {
			s.t.Errorf("got the statistics %q, want several for each type", counts)
		}
		data[tenant+" statistics"] = counts
	}
	return data
}
