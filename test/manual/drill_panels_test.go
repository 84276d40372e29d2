//go:build measure

package manual

import (
	"encoding/json"
	"fmt"
	"maps"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/relay/relaytest"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// panelDrill is three nodes and a relay with traffic for every panel, and a Prometheus that scrapes them.
type panelDrill struct {
	*e2e.Cluster
	e2e.ProviderPair
	t          *testing.T
	prometheus e2e.PrometheusServer
	source     *relaytest.Postgres
	// panels holds the panels of all dashboards, and variables expands their variables with "All" selected.
	panels    []panel
	variables *strings.Replacer
	// types holds the type of each accepted notification, by ID.
	types map[string]string
}

// figures holds the nonzero values of a panel, by legend.
type figures map[string]float64

// TestDrillPanels evaluates every query of the Grafana dashboards, and compares the main figures with the providers' logs.
func TestDrillPanels(t *testing.T) {
	t.Parallel()
	d := newPanelDrill(t)
	// A reset loses one response. A dropped connection could also lose requests that the provider has not logged.
	d.Backup.SetFaults([]simulate.Fault{
		{Channel: "apns", Type: "claim", Kind: simulate.FaultRSTStream, Code: "INTERNAL_ERROR", Times: 4},
		{Channel: "apns", Type: "note", Kind: simulate.FaultRSTStream, Code: "INTERNAL_ERROR", Times: 7},
		{Channel: "webhook", Type: "slow", Kind: simulate.FaultDelay, Delay: 3 * time.Second}, // keeps deliveries in flight
	})
	for typ, channel := range map[string]string{"claim": "apns", "note": "apns", "code": "sms"} {
		d.Nodes[0].AwaitFinished(d.sendToAllNodes(typ, channel, 60))
	}
	d.sendToAllNodes("runaway", "email", 9)
	if _, _, err := d.Nodes[0].Post(e2e.MessageTo(d.Backup, "typo", "apns", 1000)); err == nil {
		t.Fatal("a request with an unknown type was accepted")
	}
	record, err := json.Marshal(e2e.NewRelayMessage(1001))
	if err != nil {
		t.Fatal(err)
	}
	d.source.Publish(string(record))
	d.await("Relayed records", figures{"relay: accepted": 1})

	// The rate limit keeps these waiting until they are cancelled.
	backlog := d.sendToAllNodes("slow", "webhook", 300)
	testkit.Eventually(t, "the oldest due delivery is late", func() bool { return d.read("Oldest due")[""] > 2 })
	d.checkEveryQuery()
	if out, err := exec.Command(d.Nodes[0].Bin, "cancel", "-server", d.Nodes[0].URL(), "-type", "slow", "-why", "drill", "-yes").CombinedOutput(); err != nil {
		t.Fatalf("cancel: %v\n%s", err, out)
	}
	d.Nodes[0].AwaitFinished(backlog)
	d.await("Oldest due", figures{})
	d.await("Backlog", figures{})

	d.compareWithProviderLogs()
	d.await("Rejected requests", figures{"unknown: unknown_type": 1})
	d.await("Failover", figures{"sms.main to backup": 1})
	d.await("Suppressed by a cap", figures{"code: total (tenant)": 10})
	d.await("Failed assertions", figures{})
	d.await("Nodes not ready", figures{})
	for _, alert := range []string{"NotifierCapPaused", "NotifierCapDrops", "NotifierRequestsRejected"} {
		testkit.Eventually(t, alert+" fires once", func() bool {
			return len(d.prometheus.Query(t, fmt.Sprintf(`ALERTS{alertname=%q, alertstate="firing"}`, alert))) == 1
		})
	}
	d.Nodes[2].Kill()
	d.await("Nodes not ready", figures{"": 1})
}

func newPanelDrill(t *testing.T) *panelDrill {
	d := &panelDrill{t: t, ProviderPair: e2e.StartProviderPair(t), source: relaytest.NewPostgres(t), types: map[string]string{}}
	dir := d.WriteInstallation(t, "sms", "failover: {to: backup, force: true}", map[string]string{
		"claim":   e2e.FailoverPolicy(notifier.OrderClaimFirst, "apns"),
		"note":    e2e.FailoverPolicy(notifier.OrderSendFirst, "apns"),
		"slow":    e2e.FailoverPolicy(notifier.OrderSendFirst, "webhook"),
		"code":    e2e.FailoverPolicy(notifier.OrderSendFirst, "sms") + "caps: [{name: total, scope: tenant, limit: 50, window: 1h}]\n",
		"runaway": e2e.FailoverPolicy(notifier.OrderSendFirst, "email") + "caps: [{name: runaway, scope: tenant, limit: 5, window: 1h, then: pause}]\n",
	})
	e2e.ReplaceInConfig(t, dir, "out: {", "out: {max_per_second: 1, ")
	e2e.ReplaceInConfig(t, dir, "channels:\n", "tenants: {default: {max_per_second: 1000, events: "+
		e2e.EventWebhookYAML(d.Primary.HTTPURL()+"/events", d.Primary)+"}}\nchannels:\n")
	bin, database, redis := testkit.Binary(t), servertest.SharedPostgres(t).Database(t), servertest.SharedRedis(t).URL()
	if _, stderr, code := e2e.RunToExit(bin, e2e.NodeFolder(t, dir, database, redis), "migrate", "-events"); code != 0 {
		t.Fatalf("migrate: got exit code %d, %s", code, stderr)
	}
	d.Cluster = e2e.NewCluster(t, bin, dir, 3, database, database, redis)
	d.prometheus = e2e.StartPrometheus(t, func(rules string) string { return rules },
		e2e.StaticJob("notifier", d.Nodes[0].URL(), d.Nodes[1].URL(), d.Nodes[2].URL()), e2e.StaticJob("relay", e2e.LaunchRelay(t, d.source.URL(), d.Nodes[1].URL()).URL))
	testkit.Eventually(t, "every target has been scraped", func() bool {
		return len(d.prometheus.Query(t, "up == 1")) == 5 && len(d.prometheus.Query(t, "up == 0")) == 1
	})
	pairs := []string{"$__rate_interval", "5m", "$__range", "1h"}
	for _, b := range readGrafanaDashboards(t) {
		d.panels = append(d.panels, b.Panels...)
		for _, v := range b.Templating.List {
			pairs = append(pairs, "$"+v.Name, v.AllValue)
		}
	}
	d.variables = strings.NewReplacer(pairs...)
	return d
}

// sendToAllNodes sends n new messages through the nodes in turn, and replays each one.
func (d *panelDrill) sendToAllNodes(typ, channel string, n int) (ids []string) {
	for i := range n {
		m := e2e.MessageTo(d.Backup, typ, channel, len(d.types))
		id := d.Nodes[i%len(d.Nodes)].MustSend(m, false)
		d.Nodes[(i+1)%len(d.Nodes)].MustSend(m, false)
		ids, d.types[id] = append(ids, id), typ
	}
	return ids
}

// checkEveryQuery checks that each query returns data at some time, and never that of a foreign target.
func (d *panelDrill) checkEveryQuery() {
	empty := map[string]string{}
	for _, p := range d.panels {
		for _, target := range p.Targets {
			empty[d.variables.Replace(target.Expr)] = p.Title
		}
	}
	d.t.Logf("%d queries", len(empty))
	if !testkit.Within(testkit.Timeout, func() bool {
		for expr, title := range empty {
			for _, s := range d.prometheus.Query(d.t, fmt.Sprintf("last_over_time((%s)[5m:1s])", expr)) {
				delete(empty, expr)
				if s.Metric["job"] == "foreign" || strings.HasPrefix(s.Metric["instance"], "foreign") {
					d.t.Errorf("%s shows a foreign target: %v", title, s.Metric)
				}
			}
		}
		return len(empty) == 0
	}) {
		d.t.Errorf("these panels have a query without data: %q", slices.Sorted(maps.Values(empty)))
	}
}

func (d *panelDrill) compareWithProviderLogs() {
	accepted, requests, resends, copies, segments, unresolved := figures{"note": 1}, figures{}, figures{}, figures{}, figures{}, figures{}
	arrivals := map[string]int{}
	for _, e := range d.Backup.Effects() {
		id := e2e.NotificationIDOf(d.t, e)
		requests[map[string]string{"apns": "apns.shop", "email": "email.main", "sms": "sms.backup", "webhook": "webhook.out"}[e.Channel]]++
		if arrivals[id]++; arrivals[id] > 1 {
			resends[d.types[id]+": reply_lost"]++
		}
		if e.Channel == "sms" {
			segments["code through backup"]++
		}
		if d.types[id] == "claim" && e.Answer != "200" {
			unresolved[""]++
		}
	}
	copies["send_first: 1"]++ // the relayed notification
	for id, typ := range d.types {
		accepted[typ]++
		order := map[bool]string{true: "claim_first", false: "send_first"}[typ == "claim"]
		if n := arrivals[id]; n > 2 {
			copies[order+": more"]++
		} else if n > 0 || typ != "runaway" { // the other runaway deliveries are paused
			copies[fmt.Sprint(order, ": ", n)]++
		}
	}
	if len(resends) == 0 || len(unresolved) == 0 {
		d.t.Fatal("the provider did not lose any responses")
	}
	for title, want := range map[string]figures{
		"Accepted": accepted, "Provider requests": requests, "Resends after an unknown outcome": resends,
		"Possible copies per delivery": copies, "SMS segments by type": segments, "Unresolved deliveries": unresolved,
	} {
		d.await(title, want)
	}
}

// counterFunction matches rate or increase of a selector.
var counterFunction = regexp.MustCompile(`(?:rate|increase)\((\w+\{.*?\})\[\w+\]\)`)

// read evaluates the first query of the first panel with a title. It replaces rates and increases, which are estimates,
// with the counters themselves. Those are exact totals, because no node restarts.
func (d *panelDrill) read(title string) figures {
	d.t.Helper()
	i := slices.IndexFunc(d.panels, func(p panel) bool { return p.Title == title && p.Type != "row" })
	if i < 0 {
		d.t.Fatalf("there is no panel %q", title)
	}
	target, got := d.panels[i].Targets[0], figures{}
	for _, s := range d.prometheus.Query(d.t, counterFunction.ReplaceAllString(d.variables.Replace(target.Expr), "$1")) {
		legend := inLegend.ReplaceAllStringFunc(target.LegendFormat, func(label string) string { return s.Metric[strings.Trim(label, "{} ")] })
		value, err := strconv.ParseFloat(strings.Trim(string(s.Value[1]), `"`), 64)
		if _, twice := got[legend]; err != nil || twice {
			d.t.Fatalf("%s: the series %q is invalid or appears twice: %v", title, legend, err)
		}
		if value != 0 {
			got[legend] = value
		}
	}
	return got
}

// await waits until a panel shows exactly these figures.
func (d *panelDrill) await(title string, want figures) {
	d.t.Helper()
	var got figures
	if !testkit.Within(testkit.Timeout, func() bool { got = d.read(title); return maps.Equal(got, want) }) {
		d.t.Errorf("%s (-want +got):\n%s", title, cmp.Diff(want, got))
	}
	d.t.Logf("%s: %v", title, got)
}
