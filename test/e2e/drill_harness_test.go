//go:build measure

package e2e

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
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// drill is three nodes under load, and a Prometheus that scrapes them.
type drill struct {
	*outageWorld
	postgres *servertest.Postgres
	redis    *servertest.Sentinel
	// targets is the path of the service discovery file.
	targets    string
	prometheus prometheusServer
	// optionalAlert may fire without failing the test.
	optionalAlert string
}

func newDrill(t *testing.T) *drill {
	d := &drill{postgres: servertest.NewPostgres(t), redis: servertest.NewRedisSentinel(t)}
	d.outageWorld = newOutageWorldOver(t, testkit.Binary(t), d.postgres.Database(t), d.redis.URL(),
		fmt.Sprintf("tombstone: %s\n", 15*time.Minute/speedup)) // the default of 15 minutes, scaled
	d.addEmailTypes(t)
	d.targets = filepath.Join(t.TempDir(), "targets.json")
	d.writeTargets()
	d.prometheus = startPrometheus(t, speedUpRules, fmt.Sprintf("{job_name: notifier, file_sd_configs: [{files: [%q], refresh_interval: 1s}]}", d.targets))
	d.startTraffic()
	return d
}

func (d *drill) writeTargets() { writeTargets(d.t, d.targets, d.nodes) }

// startTraffic sends ten messages per second through each node until the test ends.
func (d *drill) startTraffic() {
	stop := make(chan struct{})
	var all sync.WaitGroup
	for i, s := range d.nodes {
		all.Go(func() {
			tick := time.NewTicker(100 * time.Millisecond)
			defer tick.Stop()
			for n := i; ; n += len(d.nodes) {
				select {
				case <-stop:
					return
				case <-tick.C:
				}
				// Requests fail while a node restarts.
				_, _, _ = s.post(d.newMessage(fmt.Sprint("drill-", n), n))
			}
		})
	}
	d.t.Cleanup(func() { close(stop); all.Wait() })
}

// newMessage returns a message for recipient n. Odd recipients get claim_first.
func (d *drill) newMessage(key string, n int) message {
	return message{Key: key, Type: []string{"send", "claim"}[n%2], Recipient: fmt.Sprint("u_", n), To: addressesFor(d.sim, "apns", n), Data: map[string]string{"text": "hello"}}
}

// queryAlerts evaluates a PromQL expression and returns the alertname of each result.
func (d *drill) queryAlerts(expr string) (names []string) {
	d.t.Helper()
	for _, one := range d.prometheus.query(d.t, expr) {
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
	testkit.Eventually(d.t, "Prometheus has seen all nodes for a while", func() bool {
		return time.Since(from) > long*time.Second && len(d.queryAlerts(fmt.Sprintf(`count_over_time(notifier_ready[%ds]) > %d`, long, long/2))) == len(d.nodes)
	})
	if fired := d.queryAlerts(fmt.Sprintf(`count by (alertname) (count_over_time(ALERTS{alertstate="firing"}[%ds]))`, long)); len(fired) > 0 {
		d.t.Errorf("alerts fired without a fault: %v", fired)
	}
}

// awaitAlerts waits until exactly these alerts fire. Unless want is empty, any other alert fails the test.
func (d *drill) awaitAlerts(want ...string) {
	d.t.Helper()
	began := time.Now()
	var fire []string
	if !testkit.Within(testkit.Timeout, func() bool {
		fire = slices.DeleteFunc(d.queryAlerts(`count by (alertname) (ALERTS{alertstate="firing"})`), func(name string) bool { return name == d.optionalAlert })
		for _, name := range fire {
			if len(want) > 0 && !slices.Contains(want, name) {
				d.t.Fatalf("%s fires, want only %v", name, want)
			}
		}
		return slices.Equal(fire, want)
	}) {
		d.t.Fatalf("after %v these alerts fire: %v, want %v", testkit.Timeout, fire, want)
	}
	d.t.Logf("after %v: %v", time.Since(began).Round(time.Second), want)
}

// runbookCommands returns the commands in the section of docs/on-call.md to which an alert's entry links.
func (d *drill) runbookCommands(alert string) []string {
	d.t.Helper()
	return readRunbookCommands(d.outageWorld.t.(*testing.T), alert)
}

// runCommand runs a runbook command against a node, with the node's address and an existing type.
// It simulates "systemctl restart".
func (d *drill) runCommand(s *server, line string) (out string, code int) {
	d.t.Helper()
	if line == "systemctl restart notifier" {
		d.restartNode(s)
		return "", 0
	}
	cmd := exec.Command("sh", "-c", strings.NewReplacer("http://127.0.0.1:8080", s.url(), "order_shipped", "send").Replace(line))
	cmd.Dir = s.dir
	cmd.Env = append(os.Environ(), "PATH="+filepath.Dir(s.bin)+":"+os.Getenv("PATH"), "NOTIFIER_SERVER="+s.url(), listenVariable+"=127.0.0.1:0")
	text, _ := cmd.CombinedOutput() // the exit code is returned
	return string(text), cmd.ProcessState.ExitCode()
}

func (d *drill) restartNode(s *server) {
	d.t.Helper()
	s.stop()
	s.start()
	d.writeTargets()
}

func (d *drill) replaceInConfigs(from, to string) {
	d.t.Helper()
	for _, s := range d.nodes {
		name := filepath.Join(s.dir, configName)
		text, err := os.ReadFile(name)
		if err == nil {
			err = os.WriteFile(name, []byte(strings.ReplaceAll(string(text), from, to)), 0o600)
		}
		if err != nil {
			d.t.Fatal(err)
		}
	}
}
