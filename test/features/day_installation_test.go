package features

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/client"
	"github.com/notifier/notifier/examples"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// Tenants are numbered by falling size. These have a role.
const (
	// largestTenant is the only one whose content has dayMarker.
	largestTenant = "tenant-0"
	runawayTenant = "runaway"
	// badTenant sends only to bad addresses.
	badTenant = "bad"
	// dayOperator has an API key that covers all tenants.
	dayOperator = "operator"
)

const (
	dayMarker = "MARKERTEXT"
	// daySecret is every login code, and part of every webhook's payload.
	daySecret = "SECRETCODE"
	// dayKeyPrefix and a tenant's name make up its API key.
	dayKeyPrefix = "ntk_day_"
)

// A day is one installation in TestDay, with its providers and its traffic.
type day struct {
	*e2e.Cluster
	t    *testing.T
	seed uint64
	// livedIn is false for the new, healthy installation with which latency is compared.
	livedIn    bool
	generators atomic.Uint64

	// postgres and redis are nil with SQLite.
	postgres *servertest.Postgres
	redis    *servertest.Redis
	// primary serves the email account that fails over, own serves those of added tenants, and sim all others.
	primary, own, sim *simulate.Server
	hosts             *dayHosts
	receipts          *dayReceipts
	feeds             *dayFeeds
	past              dayPast
	// sizes holds the cumulative share of the numbered tenants.
	sizes []float64
	// publicURL is a load balancer's URL. The tenants' clients skip it, and use balanced.
	publicURL  string
	balanced   *http.Client
	prometheus e2e.PrometheusServer
	targets    string
	// stopWatching ends the polls of /statusz, and reports their results.
	stopWatching func()

	created, restartedAt time.Time
	shifts               []dayPeriod
	shiftUsage           cpuUsage
	// campaignTook is how long a campaign took through the primary account.
	campaignTook time.Duration
	// people numbers the recipients, and keys the notifications.
	people, keys atomic.Int64
	// returned is how many people of the history have been sent a message today.
	returned atomic.Int64
	// arrivals maps a notification's ID to the first of its messages that took effect.
	arrivals sync.Map
	// sessions maps a tenant to the HTTP client of its dashboard session.
	sessions sync.Map
	senders  sync.WaitGroup

	mu   sync.Mutex
	sent []*dayMessage
	// counts holds how often each minor scenario or outcome occurred.
	counts map[string]int
}

func newDay(t *testing.T, ledger string, seed uint64, livedIn bool) *day {
	d := &day{t: t, seed: seed, livedIn: livedIn, created: time.Now(), counts: map[string]int{}, Cluster: &e2e.Cluster{T: t}}
	d.people.Store(int64(dayScale.history + dayScale.suppressions))
	total := 0.0
	for i := range dayScale.tenants {
		total += math.Pow(float64(i+1), -1.3)
		d.sizes = append(d.sizes, total)
	}
	d.receipts = newDayReceipts(d)
	d.startProviders()
	d.feeds = newDayFeeds(d)
	transport := &http.Transport{MaxIdleConnsPerHost: 100}
	d.balanced = &http.Client{Transport: balancer{d.Cluster, transport}}
	public := httptest.NewServer(d.receipts)
	t.Cleanup(func() { public.Close(); transport.CloseIdleConnections() })
	d.publicURL = public.URL

	dir, folders := d.writeInstallation(), []string{}
	if ledger == "postgres" {
		d.postgres = servertest.NewPostgres(t)
		d.Database = d.postgres.Database(t)
		_, err := postgres.Migrate(t.Context(), d.Database)
		d.RequireNoError(err)
		d.redis = servertest.NewRedis(t)
		for range 3 {
			folders = append(folders, e2e.NodeFolder(t, dir, d.Database, d.redis.URL()))
		}
	} else {
		folders = append(folders, dir)
	}
	for _, folder := range folders {
		d.Nodes = append(d.Nodes, e2e.NewServer(t, testkit.Binary(t), folder))
	}
	t.Cleanup(d.logNodeErrors)
	if livedIn {
		d.writeHistory()
	}
	if d.postgres != nil {
		d.RequireNoError(postgres.CaptureEvents(t.Context(), d.Database, true))
	}
	return d
}

// logNodeErrors logs each node's first errors if the test has failed. The end of a long log rarely shows the cause.
func (d *day) logNodeErrors() {
	const limit = 10
	if !d.t.Failed() {
		return
	}
	errorLine := regexp.MustCompile(`.*"level":"ERROR".*`)
	for i, s := range d.Nodes {
		for _, line := range errorLine.FindAllString(s.ReadLog(), limit) {
			d.t.Logf("node %d: %s", i+1, line)
		}
	}
}

// start starts the nodes, Prometheus and the event consumer. Traffic begins at once, because an idle ledger would
// finish its retention before the first shift.
func (d *day) start() {
	d.EachNode((*e2e.Server).Start)
	close(d.receipts.ready)
	d.feeds.startPolling()
	stop := d.startTraffic(shiftRateDivisor)
	defer stop()
	d.targets = filepath.Join(d.t.TempDir(), "targets.json")
	e2e.WriteTargets(d.t, d.targets, d.Nodes)
	const job = "{job_name: notifier, authorization: {credentials: %s}, file_sd_configs: [{files: [%q], refresh_interval: 1s}]}"
	rules := e2e.SpeedUpRules
	if !d.livedIn {
		rules = func(string) string { return baselineRules }
	}
	d.prometheus = e2e.StartPrometheus(d.t, rules, fmt.Sprintf(job, dayKeyPrefix+dayOperator, d.targets))
	testkit.Eventually(d.t, "Prometheus has seen every node ready", func() bool {
		const ready = `notifier_ready == 1 unless on (instance) notifier_degraded{part="caps_rebuilding"} > 0`
		return len(d.prometheus.Query(d.t, ready)) == len(d.Nodes)
	})
	d.logProgress("the nodes have started")
}

// baselineRules has the one alert that the new installation's operator waits for. Its other alerts are not checked, and
// evaluating them would take CPU time from both installations.
const baselineRules = `groups: [{name: baseline, rules: [{alert: NotifierCapPaused, expr: notifier_cap_pause_expiry_timestamp_seconds}]}]`

// routedEmailPolicy is the policy of routed_email. No example type falls back after a bounce.
const routedEmailPolicy = `order: send_first
expires_after: 1h
route: first
channels:
  - {channel: email, template: order_shipped, give_up_after: 30m}
  - {channel: sms, template: order_shipped}
data: {order_id: {filled: true}, carrier: {filled: true}, tracking_url: {}}
caps: [{name: routed, per: [recipient], limit: 5, window: 1h}]
`

// writeInstallation uses the example policies. Apart from addresses and credentials, it sets only what the manual advises.
func (d *day) writeInstallation() (dir string) {
	dir = d.t.TempDir()
	d.RequireNoError(os.CopyFS(dir, examples.Files()))
	keys := fmt.Sprintf("  - {name: %s, tenant: default, scopes: [read, operate], sha256: %s}\n", dayOperator, testkit.HashKey(dayKeyPrefix+dayOperator))
	var tenants strings.Builder
	for i := range dayScale.tenants {
		tenants.WriteString(dayKeyEntry(numberedTenant(i)))
	}
	f := d.sim.Files()
	testkit.WriteFiles(d.t, dir, map[string]string{e2e.ConfigName: fmt.Sprintf(`listen: {http: "${%s}"}
public_url: %q
ledger: sqlite:notifier.db
retention: {content: %s, records: %s}
api_keys:
%schannels:
`, e2e.ListenVariable, d.publicURL, contentKept, recordsKept, keys+dayKeyEntry(runawayTenant)+dayKeyEntry(badTenant)+tenants.String()) +
		fmt.Sprintf("  apns:\n    main: {key_file: %q, key_id: %s, team_id: %s, topic: %s, environment: production, endpoint: %q, ca_file: %q, allow_private: true}\n",
			f.APNsKeyFile, f.APNsKeyID, f.APNsTeamID, f.APNsTopic, d.sim.APNsURL(), f.CAFile) +
		fmt.Sprintf("  fcm:\n    main: {credentials_file: %q, endpoint: %q, ca_file: %q, allow_private: true}\n", f.FCMCredentialsFile, d.sim.FCMURL(), f.CAFile) +
		fmt.Sprintf("  webpush:\n    main: {vapid_private_key: %q, subject: \"mailto:ops@example.com\", endpoint: %q, allow_private: true}\n", f.VAPIDPrivateKey, d.sim.HTTPURL()) +
		fmt.Sprintf("  sms:\n    main: {provider: twilio, account_sid: %s, auth_token: %q, from: %q, endpoint: %q, allow_private: true}\n",
			f.TwilioAccountSID, f.TwilioAuthToken, f.TwilioFrom, d.sim.HTTPURL()) +
		fmt.Sprintf("  webhook:\n    main: {secrets: {default: [%q]}, allow_private: true, max_in_flight: %d}\n", f.WebhookSecret, 100+7*d.hosts.broken/3) +
		"  email:\n" +
		smtpAccountEntry(e2e.PrimaryAccount, d.primary, ", failover: {to: backup}, "+d.receipts.sendGrid.Settings) +
		smtpAccountEntry(e2e.BackupAccount, d.sim, ", "+d.receipts.sendGrid.Settings) +
		d.feeds.config()})
	testkit.WriteFiles(d.t, dir, map[string]string{"policies/routed_email.yaml": routedEmailPolicy})
	files := &e2e.Server{Dir: dir}
	files.ReplaceInFile(d.t, "policies/weekly_digest.yaml", "# unsubscribe: true", "unsubscribe: true")
	files.ReplaceInFile(d.t, "policies/weekly_digest.yaml", "limit: 100000", fmt.Sprint("limit: ", runawayLimit()))
	return dir
}

// runawayLimit is just above the largest mailing.
func runawayLimit() int { return dayScale.campaign * 11 / 10 }

func dayKeyEntry(tenant string) string {
	return fmt.Sprintf("  - {name: %s, tenant: %[1]s, scopes: [send, read, operate, events], tenant_only: true, sha256: %s}\n", tenant, testkit.HashKey(dayKeyPrefix+tenant))
}

func smtpAccountEntry(name string, sim *simulate.Server, more string) string {
	f := sim.Files()
	return fmt.Sprintf("    %s: {smtp: \"smtp://%s:%s@%s\", ca_file: %q, from: no-reply@example.com%s}\n", name, f.SMTPUser, f.SMTPPassword, sim.SMTPAddr(), f.CAFile, more)
}

func numberedTenant(i int) string { return fmt.Sprint("tenant-", i) }

// pickTenant returns a numbered tenant, with a probability that follows its size.
func (d *day) pickTenant(r *rand.Rand) string {
	i, _ := slices.BinarySearch(d.sizes, r.Float64()*d.sizes[len(d.sizes)-1])
	return numberedTenant(i)
}

func (d *day) pickOtherTenant(r *rand.Rand, than ...string) string {
	for {
		if tenant := d.pickTenant(r); !slices.Contains(than, tenant) {
			return tenant
		}
	}
}

// balancer sends each request to a random running node.
type balancer struct {
	*e2e.Cluster
	next http.RoundTripper
}

func (b balancer) RoundTrip(r *http.Request) (*http.Response, error) {
	for _, i := range rand.Perm(len(b.Nodes)) {
		if host, ok := strings.CutPrefix(b.Nodes[i].URL(), "http://"); ok {
			r = r.Clone(r.Context())
			r.URL.Host = host
			return b.next.RoundTrip(r)
		}
	}
	return nil, errors.New("no node is running")
}

func (d *day) newClient(tenant string) *client.Client {
	api, err := client.New(client.Config{URL: d.publicURL, APIKey: dayKeyPrefix + tenant, HTTPClient: d.balanced})
	d.RequireNoError(err)
	return api
}

// clientOf returns a tenant's client, which retries until ctx ends.
func (d *day) clientOf(tenant string) (_ *client.Client, ctx context.Context, cancel func()) {
	ctx, cancel = context.WithTimeout(context.Background(), testkit.Timeout)
	return d.newClient(tenant), ctx, cancel
}

// call makes an API request that must succeed, and returns the response body.
func (d *day) call(tenant, method, path, body string) []byte {
	d.t.Helper()
	api, ctx, cancel := d.clientOf(tenant)
	defer cancel()
	req := client.Request{Method: method, Path: path, Idempotent: true}
	if body != "" {
		req.Body = []byte(body)
	}
	resp, err := api.Do(ctx, req)
	if err != nil {
		d.t.Fatalf("%s: %s %s: %v", tenant, method, path, err)
	}
	return resp.Body
}

func (d *day) count(event string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.counts[event]++
}
