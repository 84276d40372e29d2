package mailhook

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/engine/account"
	"github.com/notifier/notifier/internal/engine/enginetest"
	"github.com/notifier/notifier/internal/engine/evidence"
	"github.com/notifier/notifier/internal/engine/names"
	"github.com/notifier/notifier/internal/engine/stats"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/engine/suppression"
	"github.com/notifier/notifier/internal/provider/mailevent"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/storage/sqlite"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// fixture connects a mock provider to a real ledger.
type fixture struct {
	*enginetest.Fixture
	*mockProvider
	t        *testing.T
	receipts *evidence.Receipts
}

func newFixture(t *testing.T, f *enginetest.Fixture, name mailevent.Provider) *fixture {
	f.Lane.Channel = notifier.ChannelEmail
	p := newProvider(t, name)
	providers := func() map[account.Key]channels.Channel {
		return map[account.Key]channels.Channel{account.KeyOf(f.Lane): struct {
			channels.Channel
			*Receiver
		}{Receiver: p.Receiver}}
	}
	suppressions := must(suppression.New(f.Ledger, f.Accounts, names.New(f.Ledger, f.Rules, f.Log), nil, f.Log))
	return &fixture{f, p, t, evidence.NewReceipts(f.Ledger, providers, suppressions, stats.New(f.Ledger, enginetest.Owner, true, f.Log), nil, f.Log)}
}

func (f *fixture) post(r request) error {
	return f.receipts.Receive(f.t.Context(), "email.main", "", r.header, r.body)
}

// storeSentDelivery stores a delivery that the provider accepted as message m1.
func (f *fixture) storeSentDelivery() notifier.DeliveryID {
	return f.storeSentAttempt(ledger.Attempt{ProviderID: "m1"})
}

func (f *fixture) storeSentAttempt(attempt ledger.Attempt) notifier.DeliveryID {
	attempt.StartedAt, attempt.Outcome = time.Now(), notifier.OutcomeSent
	l := f.Lease(rand.Text())
	must(f.Ledger.Complete(f.t.Context(), enginetest.Owner, []ledger.Completion{{LeaseID: l.LeaseID(), State: notifier.StateSent, Called: true,
		Attempt: attempt}}))
	return l.ID
}

// summarizeAndUnsuppress returns a summary of the delivery's state and of all suppressions, and removes the suppressions.
func (f *fixture) summarizeAndUnsuppress(id notifier.DeliveryID) string {
	var causes []notifier.SuppressionCause
	for _, s := range must(f.Ledger.Suppressions(f.t.Context(), notifier.SuppressionFilter{Tenant: enginetest.Tenant, Limit: 10})) {
		causes = append(causes, s.Cause)
		_, _, err := f.Ledger.Unsuppress(f.t.Context(), s.Tenant, s.ID, "test", "")
		enginetest.Must(f.t, err)
	}
	slices.Sort(causes)
	d := f.State(id)
	return fmt.Sprintf("%s(%s) receipts=%d %v", d.State, d.Reason, len(d.Receipts), causes)
}

func permutations(items []string) (all [][]string) {
	if len(items) == 1 {
		return [][]string{items}
	}
	for i, item := range items {
		for _, rest := range permutations(slices.Concat(items[:i], items[i+1:])) {
			all = append(all, append(rest, item))
		}
	}
	return all
}

type postgresLedger struct{ *postgres.Ledger }

func (l postgresLedger) Close() error { l.Ledger.Close(); return nil }

func forEachLedger(t *testing.T, test func(*testing.T, *enginetest.Fixture)) {
	t.Run("sqlite", func(t *testing.T) {
		t.Parallel()
		test(t, enginetest.New(t, sqlite.Open))
	})
	t.Run("postgres", func(t *testing.T) {
		t.Parallel()
		url := servertest.NewPostgres(t).URL()
		must(postgres.Migrate(t.Context(), url))
		test(t, enginetest.New(t, func(ctx context.Context, _ string, _ ...postgres.Option) (postgresLedger, error) {
			l, err := postgres.Open(ctx, url)
			return postgresLedger{l}, err
		}))
	})
}

func TestReceipts_AnyOrderAndDuplicated(t *testing.T) {
	t.Parallel()
	forEachLedger(t, func(t *testing.T, ledger *enginetest.Fixture) {
		for _, name := range mailevent.Names() {
			name := mailevent.Provider(name)
			f, start := newFixture(t, ledger, name), time.Now()
			for _, tc := range []struct {
				events   string
				interval time.Duration
				want     string
			}{
				{"queued delivered ignored", time.Second, "delivered() receipts=2 []"},
				{"queued hard", time.Second, "rejected(invalid_address) receipts=2 [invalid_address]"},
				{"queued soft", time.Second, "rejected(refused) receipts=2 []"},
				{"delivered complaint", time.Second, "delivered() receipts=2 [complaint]"},
				{"soft delivered", time.Second, "delivered() receipts=2 []"},
				{"delivered hard", 0, "rejected(invalid_address) receipts=2 [invalid_address]"},
				{"soft delivered hard", time.Second, "rejected(invalid_address) receipts=3 [invalid_address]"},
				{"delivered complaint hard", time.Second, "rejected(invalid_address) receipts=3 [complaint invalid_address]"},
			} {
				kinds := strings.Fields(tc.events)
				for _, order := range permutations(kinds) {
					id := f.storeSentDelivery()
					var requests []request
					for _, kind := range order {
						requests = append(requests, f.sign(f.event(kind, id, start.Add(tc.interval*time.Duration(slices.Index(kinds, kind))))))
					}
					for _, r := range slices.Repeat(requests, 2) {
						enginetest.Must(t, f.post(r))
					}
					if got := f.summarizeAndUnsuppress(id); got != tc.want {
						t.Errorf("%s %v: got %s, want %s", name, order, got, tc.want)
					}
				}
			}
		}
	})
}

func TestReceipts_AnotherAddress(t *testing.T) {
	t.Parallel()
	ledger := enginetest.New(t, sqlite.Open)
	for _, name := range mailevent.Names() {
		name := mailevent.Provider(name)
		f := newFixture(t, ledger, name)
		id := f.storeSentDelivery()
		for _, kind := range []string{"delivered", "hard", "complaint"} {
			enginetest.Must(t, f.post(f.sign(strings.ReplaceAll(f.event(kind, id, time.Now()), enginetest.Address, "archive@example.org"))))
		}
		if got, want := f.summarizeAndUnsuppress(id), "sent() receipts=0 []"; got != want {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
}

func TestReceipts_MatchByProviderID(t *testing.T) {
	t.Parallel()
	forEachLedger(t, func(t *testing.T, db *enginetest.Fixture) {
		f := newFixture(t, db, mailevent.SES)
		post := func(kind string, id notifier.DeliveryID, message string) {
			event := strings.NewReplacer(`"m1"`, `"`+message+`"`, notifier.DeliveryID{}.String(), "").Replace(f.event(kind, id, time.Now()))
			enginetest.Must(t, f.post(f.sign(event)))
		}
		const uuid = "49a3999c-0ce1-4ea6-ab68-afcd6dc2e794"
		byAttempt, byStatus := f.storeSentAttempt(ledger.Attempt{ProviderID: "m2"}), f.storeSentAttempt(ledger.Attempt{ProviderStatus: "250 " + uuid})
		byReceipt, other := f.storeSentAttempt(ledger.Attempt{}), f.storeSentDelivery()
		post("queued", byReceipt, "m3")
		post("hard", notifier.DeliveryID{}, "foreign")
		if got, want := f.summarizeAndUnsuppress(other), "sent() receipts=0 []"; got != want {
			t.Errorf("unknown message: got %s, want %s", got, want)
		}
		for message, id := range map[string]notifier.DeliveryID{"m2": byAttempt, uuid: byStatus, "m3": byReceipt} {
			post("hard", notifier.DeliveryID{}, message)
			if got := f.summarizeAndUnsuppress(id); !strings.HasPrefix(got, "rejected(invalid_address)") || !strings.HasSuffix(got, "[invalid_address]") {
				t.Errorf("message %s: got %s, want a rejection and a suppression", message, got)
			}
		}
	})
}

func TestReceipts_WarnsOnceAboutMissingID(t *testing.T) {
	t.Parallel()
	var logged strings.Builder
	ledger := enginetest.New(t, sqlite.Open)
	ledger.Log = slog.New(slog.NewTextHandler(&logged, nil))
	f := newFixture(t, ledger, mailevent.Resend)
	for range 3 {
		enginetest.Must(t, f.post(f.sign(`{"type":"email.delivered","created_at":"2026-03-14T09:30:00Z","data":{"email_id":"m1","to":["a@example.com"]}}`)))
	}
	if got := logged.String(); strings.Count(got, `WARN msg="email event without a delivery ID`) != 1 {
		t.Errorf("got %q, want one warning", got)
	}
}

func TestReceipts_Unauthenticated(t *testing.T) {
	t.Parallel()
	ledger := enginetest.New(t, sqlite.Open)
	for _, name := range mailevent.Names() {
		name := mailevent.Provider(name)
		f := newFixture(t, ledger, name)
		id, other := f.storeSentDelivery(), f.storeSentDelivery()
		event := f.event("hard", id, time.Now())
		requests := map[string]request{"empty": {}, "unsigned": {body: []byte(event)}, "another account": newProvider(t, name).sign(event)}
		if name != mailevent.Postmark {
			r := f.sign(f.event("delivered", other, time.Now()))
			enginetest.Must(t, f.post(r))
			requests["modified"] = request{r.header, bytes.ReplaceAll(r.body, []byte(other.String()), []byte(id.String()))}
		}
		for problem, r := range requests {
			if err := f.post(r); store.ErrorCode(err) != notifier.CodeUnauthenticated {
				t.Errorf("%s, %s: got %v, want unauthenticated", name, problem, err)
			}
		}
		if got, want := f.summarizeAndUnsuppress(id), "sent() receipts=0 []"; got != want {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
}

func TestReceipts_LargeBatchWithUnusableEvents(t *testing.T) {
	t.Parallel()
	f := newFixture(t, enginetest.New(t, sqlite.Open), mailevent.SendGrid)
	const foreign = `,{"event":"delivered","email":"bob@example.com","timestamp":1700000000}`
	body := `[null,{"event":"bounce","timestamp":"today"}` + strings.Repeat(foreign, 768<<10/len(foreign))
	ids := make([]notifier.DeliveryID, 20)
	for i := range ids {
		ids[i] = f.Unknown(rand.Text()).ID
		for _, kind := range []string{"delivered", "queued", "delivered"} {
			body += "," + strings.Trim(f.event(kind, ids[i], time.Now()), "[]\r\n")
		}
	}
	if err := f.post(f.sign(body)); store.ErrorCode(err) != notifier.CodeInvalid {
		t.Errorf("truncated batch: got %v, want invalid", err)
	}
	enginetest.Must(t, f.post(f.sign(body+"]")))
	for _, id := range ids {
		if got, want := f.summarizeAndUnsuppress(id), "delivered() receipts=2 []"; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestReceipts_SignatureAge(t *testing.T) {
	t.Parallel()
	for name, age := range map[mailevent.Provider]time.Duration{mailevent.Mailgun: 8 * time.Hour, mailevent.Resend: 4 * time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			p := newProvider(t, name)
			r := p.sign(p.event("ignored", notifier.DeliveryID{}, time.Now()))
			for _, valid := range []bool{true, false} {
				time.Sleep(age)
				if _, err := p.Receipts("", r.header, r.body); (err == nil) != valid {
					t.Errorf("%s: got %v, want valid=%t", name, err, valid)
				}
			}
		})
	}
}

func TestMailgun_KeepsOnlyRecentTokens(t *testing.T) {
	t.Parallel()
	var m mailgun
	token := func(i int) digest { return sha256.Sum256(fmt.Append(nil, i)) }
	for i := range 2*tokensPerGeneration + 1 {
		m.bindToken(token(i), digest{})
	}
	if m.bindToken(token(tokensPerGeneration), digest{1}) || !m.bindToken(token(0), digest{1}) {
		t.Error("want a recent token to be bound and the oldest to be evicted")
	}
}

func TestSNS(t *testing.T) {
	t.Parallel()
	type fields = map[string]string
	s := newMockSNS(t)
	r, _ := New(Config{Provider: mailevent.SES, Topics: []string{s.topic}}, s.transport)
	confirmation := func(kind, url string) fields {
		return fields{"Type": kind + "Confirmation", "Token": "t", "SubscribeURL": url + "?Action=ConfirmSubscription"}
	}
	const denied, retry = notifier.CodeUnauthenticated, notifier.CodeOverloaded
	for _, step := range []struct {
		name               string
		message            fields
		failWith, requests int32
		want               notifier.Code
	}{
		{"another topic", fields{"TopicArn": s.topic + "2"}, 0, 0, denied},
		{"certificate on another host", fields{"SigningCertURL": s.URL + "/SimpleNotificationService-0a1b.pem"}, 0, 0, denied},
		{"not a certificate", fields{"SigningCertURL": snsURL + "?name=a.pem"}, 0, 0, denied},
		{"unknown version", fields{"SignatureVersion": "3"}, 0, 0, denied},
		{"download fails", nil, http.StatusInternalServerError, 1, retry},
		{"download redirects", nil, http.StatusFound, 1, retry},
		{"download succeeds", nil, 0, 1, ""},
		{"cached, SHA-1, subject", fields{"SignatureVersion": "1", "Subject": "Event"}, 0, 0, ""},
		{"subscription on another host", confirmation("Subscription", s.URL), 0, 0, denied},
		{"subscription fails", confirmation("Subscription", snsURL), http.StatusInternalServerError, 1, retry},
		{"subscription", confirmation("Subscription", snsURL), 0, 1, ""},
		{"unsubscribe does not resubscribe", confirmation("Unsubscribe", snsURL), 0, 0, ""},
	} {
		s.failWith.Store(step.failWith)
		_, err := r.Receipts("", nil, s.sign(step.message))
		if requests := s.requests.Swap(0); store.ErrorCode(err) != step.want || requests != step.requests {
			t.Errorf("%s: got %v after %d requests, want %q after %d", step.name, err, requests, step.want, step.requests)
		}
	}
}
