//go:build measure

package crash

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// drill is three nodes under load, and a Prometheus that scrapes them.
type drill struct {
	*outageWorld
	postgres *servertest.Postgres
	redis    *servertest.Sentinel
	// targets is the path of the service discovery file.
	targets    string
	prometheus e2e.PrometheusServer
	// optionalAlert may fire without failing the test.
	optionalAlert string
}

func newDrill(t *testing.T) *drill {
	d := &drill{postgres: servertest.NewPostgres(t), redis: servertest.NewRedisSentinel(t)}
	d.outageWorld = newOutageWorldOver(t, testkit.Binary(t), d.postgres.Database(t), d.redis.URL(),
		fmt.Sprintf("tombstone: %s\n", 15*time.Minute/e2e.Speedup)) // the default of 15 minutes, scaled
	d.addEmailTypes(t)
	d.targets = filepath.Join(t.TempDir(), "targets.json")
	d.writeTargets()
	d.prometheus = e2e.StartPrometheus(t, e2e.SpeedUpRules, fmt.Sprintf("{job_name: notifier, file_sd_configs: [{files: [%q], refresh_interval: 1s}]}", d.targets))
	d.startTraffic()
	return d
}

func (d *drill) writeTargets() { e2e.WriteTargets(d.T, d.targets, d.Nodes) }

// startTraffic sends ten messages per second through each node until the test ends.
func (d *drill) startTraffic() {
	stop := make(chan struct{})
	var all sync.WaitGroup
	for i, s := range d.Nodes {
		all.Go(func() {
			tick := time.NewTicker(100 * time.Millisecond)
			defer tick.Stop()
			for n := i; ; n += len(d.Nodes) {
				select {
				case <-stop:
					return
				case <-tick.C:
				}
				// Requests fail while a node restarts.
				_, _, _ = s.Post(d.newMessage(fmt.Sprint("drill-", n), n))
			}
		})
	}
	d.T.Cleanup(func() { close(stop); all.Wait() })
}

// newMessage returns a message for recipient n. Odd recipients get claim_first.
func (d *drill) newMessage(key string, n int) e2e.Message {
	return e2e.Message{Key: key, Type: []string{"send", "claim"}[n%2], Recipient: fmt.Sprint("u_", n), To: e2e.AddressesFor(d.sim, "apns", n), Data: map[string]string{"text": "hello"}}
}

// queryAlerts evaluates a PromQL expression and returns the alertname of each result.
func (d *drill) queryAlerts(expr string) (names []string) {
	d.T.Helper()
	for _, one := range d.prometheus.Query(d.T, expr) {
		names = append(names, one.Metric["alertname"])
	}
	slices.Sort(names)
	return names
}

// checkNoAlerts runs the nodes for longer than any alert takes to fire, and checks that none does.
func (d *drill) checkNoAlerts(t *testing.T) {
	t.Helper()
	d.reuseFor(t)
	const long = 30 // seconds, equivalent to 15 minutes
	from := time.Now()
	testkit.Eventually(d.T, "Prometheus has seen all nodes for a while", func() bool {
		return time.Since(from) > long*time.Second && len(d.queryAlerts(fmt.Sprintf(`count_over_time(notifier_ready[%ds]) > %d`, long, long/2))) == len(d.Nodes)
	})
	if fired := d.queryAlerts(fmt.Sprintf(`count by (alertname) (count_over_time(ALERTS{alertstate="firing"}[%ds]))`, long)); len(fired) > 0 {
		d.T.Errorf("alerts fired without a fault: %v", fired)
	}
}

// awaitAlerts waits until exactly these alerts fire. Unless want is empty, any other alert fails the test.
func (d *drill) awaitAlerts(want ...string) {
	d.T.Helper()
	began := time.Now()
	var fire []string
	if !testkit.Within(testkit.Timeout, func() bool {
		fire = slices.DeleteFunc(d.queryAlerts(`count by (alertname) (ALERTS{alertstate="firing"})`), func(name string) bool { return name == d.optionalAlert })
		for _, name := range fire {
			if len(want) > 0 && !slices.Contains(want, name) {
				d.T.Fatalf("%s fires, want only %v", name, want)
			}
		}
		return slices.Equal(fire, want)
	}) {
		d.T.Fatalf("after %v these alerts fire: %v, want %v", testkit.Timeout, fire, want)
	}
	d.T.Logf("after %v: %v", time.Since(began).Round(time.Second), want)
}

// runbookCommands returns the commands in the section of docs/on-call.md to which an alert's entry links.
func (d *drill) runbookCommands(alert string) []string {
	d.T.Helper()
	return e2e.ReadRunbookCommands(d.outageWorld.T.(*testing.T), alert)
}

// runCommand runs a runbook command against a node, with the node's address and an existing type.
// It simulates "systemctl restart".
func (d *drill) runCommand(s *e2e.Server, line string) (out string, code int) {
	d.T.Helper()
	if line == "systemctl restart notifier" {
		d.restartNode(s)
		return "", 0
	}
	cmd := exec.Command("sh", "-c", strings.NewReplacer("http://127.0.0.1:8080", s.URL(), "order_shipped", "send").Replace(line))
	cmd.Dir = s.Dir
	cmd.Env = append(os.Environ(), "PATH="+filepath.Dir(s.Bin)+":"+os.Getenv("PATH"), "NOTIFIER_SERVER="+s.URL(), e2e.ListenVariable+"=127.0.0.1:0")
	text, _ := cmd.CombinedOutput() // the exit code is returned
	return string(text), cmd.ProcessState.ExitCode()
}

func (d *drill) restartNode(s *e2e.Server) {
	d.T.Helper()
	s.Stop()
	s.Start()
	d.writeTargets()
}

func (d *drill) replaceInConfigs(from, to string) {
	d.T.Helper()
	for _, s := range d.Nodes {
		name := filepath.Join(s.Dir, e2e.ConfigName)
		text, err := os.ReadFile(name)
		if err == nil {
			err = os.WriteFile(name, []byte(strings.ReplaceAll(string(text), from, to)), 0o600)
		}
		if err != nil {
			d.T.Fatal(err)
		}
	}
}
