package cli

import (
	"database/sql"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
)

// previewServer is a running server whose ledger and provider a test can inspect.
type previewServer struct {
	*cli
	dir, url, grpcAddr string
	provider           *simulate.Server
	ledger             *sql.DB
	// names counts the unique names in use.
	names int
}

func startPreviewServer(t *testing.T) *previewServer {
	t.Helper()
	s := &previewServer{cli: newCLI(t, map[string]string{}), grpcAddr: testkit.FreeAddress(t)}
	s.dir, s.provider = newSimulatedProject(t)
	testkit.WriteFiles(t, s.dir, map[string]string{
		"policies/note.yaml":        "order: send_first\nexpires_after: 1h\nchannels: [email]\n",
		"templates/note/email.yaml": "subject: Hi\ntext: Hi\n",
	})
	s.url = s.serve(copyConfig(t, s.dir, `grpc: "`+anyPort+`"`, `grpc: "`+s.grpcAddr+`"`)).url
	s.env["NOTIFIER_SERVER"] = s.url
	var err error
	s.ledger, err = sql.Open("sqlite", "file:"+filepath.Join(s.dir, "other.db")+"?mode=ro&_pragma=busy_timeout(10000)")
	s.must(err)
	t.Cleanup(func() { s.ledger.Close() })
	return s
}

func (s *previewServer) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// previewCall makes one request, whose variables it fills in with fill, and returns the response.
type previewCall func(fill func(string) string) string

// checkPreviews checks that none of the previews, which are keyed by a description, changes anything. The real call
// must then change something, which proves that the previews had something to act on.
func (s *previewServer) checkPreviews(sample string, previews map[string]previewCall, realCall previewCall) {
	s.t.Helper()
	fill := s.createTargets(sample)
	before := s.takeSnapshot()
	for _, name := range slices.Sorted(maps.Keys(previews)) {
		response := previews[name](fill)
		if changed := s.listChanges(before); len(changed) > 0 {
			s.t.Errorf("the preview %q changed %v: %s", name, changed, response)
			fill = s.createTargets(sample)
			before = s.takeSnapshot()
		}
	}
	if response := realCall(fill); len(s.listChanges(before)) == 0 {
		s.t.Errorf("the sample %s changes nothing even without a preview: %s", sample, response)
	}
}

// createTargets creates the records that a sample's variables name, and waits until the server is idle.
func (s *previewServer) createTargets(sample string) (fill func(string) string) {
	s.waitUntilIdle()
	s.names++
	values := map[string]string{}
	fill = func(text string) string {
		return os.Expand(text, func(variable string) string {
			if values[variable] == "" {
				values[variable] = s.createTarget(variable, fmt.Sprint("u", s.names))
			}
			return values[variable]
		})
	}
	fill(sample)
	return fill
}

// createTarget returns the value of a variable. name is unused so far, and serves as recipient and idempotency key.
func (s *previewServer) createTarget(variable, name string) string {
	address := name + "@example.com"
	tomorrow := time.Now().Add(24 * time.Hour).Format(time.RFC3339)
	send := func(flags ...string) (n notifier.Notification) {
		out, _, _ := s.run(append([]string{"send", "-type", "note", "-key", name, "-recipient", name, "-to", "email=" + address}, flags...)...)
		s.must(json.Unmarshal([]byte(out), &n))
		return n
	}
	create := func(args ...string) string {
		var created struct{ ID string }
		s.must(json.Unmarshal([]byte(s.mustRun(append(args, "-json")...)), &created))
		return created.ID
	}
	switch variable {
	case "new":
		return "new-" + name
	case "scheduled":
		return send("-send-at", tomorrow).ID.String()
	case "sent":
		return send("-wait", "20s").Deliveries[0].ID.String()
	case "rejected":
		s.provider.SetFaults([]simulate.Fault{{Channel: "email", Address: address, Times: 1, Kind: simulate.FaultStatus, Status: 554, Reason: "5.7.1 no"}})
		return send("-wait", "20s").Deliveries[0].ID.String()
	case "scheduledName", "rejectedName":
		s.createTarget(strings.TrimSuffix(variable, "Name"), name)
		return name
	case "fanout":
		return create("fanout", s.createTarget("file", name), "-type", "note", "-key", name, "-send-at", tomorrow)
	case "pause":
		return create("pause", "-type", "receipt")
	case "suppression":
		return create("suppress", "-recipient", name, "-cause", "unsubscribe")
	case "file":
		testkit.WriteFiles(s.t, s.dir, map[string]string{"list.csv": "recipient,email\n" + name + "," + address + "\n"})
		return filepath.Join(s.dir, "list.csv")
	}
	s.t.Fatalf("unknown variable $%s", variable)
	return ""
}

// waitUntilIdle waits until every delivery has finished or is scheduled.
func (s *previewServer) waitUntilIdle() {
	testkit.Eventually(s.t, "the server is idle", func() bool {
		return len(s.queryStrings("SELECT 1 FROM queue WHERE reason IS NOT 'scheduled'")) == 0
	})
}

// backgroundTables change without a request, or some time after one.
var backgroundTables = []string{"directory", "event", "event_feed", "event_inbox", "journal_state", "lane", "meta", "probe", "retention_cursor", "tally", "tally_added"}

// takeSnapshot returns the content of each table, and the number of messages that the provider has received.
func (s *previewServer) takeSnapshot() map[string]string {
	snapshot := map[string]string{"the provider's log": fmt.Sprint(len(s.provider.Effects()))}
	for _, table := range s.queryStrings("SELECT name FROM sqlite_schema WHERE type = 'table' AND name NOT LIKE 'sqlite%'") {
		if slices.Contains(backgroundTables, table) {
			continue
		}
		columns := "*"
		if table == "pause" {
			columns = "id, why, until, resumed_at" // a background job sets released
		}
		snapshot[table] = strings.Join(s.queryStrings("SELECT "+columns+" FROM "+table), "|")
	}
	return snapshot
}

func (s *previewServer) listChanges(before map[string]string) (changed []string) {
	for name, content := range s.takeSnapshot() {
		if content != before[name] {
			changed = append(changed, name)
		}
	}
	slices.Sort(changed)
	return changed
}

// queryStrings returns every value of every row.
func (s *previewServer) queryStrings(query string) (values []string) {
	rows, err := s.ledger.Query(query)
	s.must(err)
	defer rows.Close()
	columns, err := rows.Columns()
	s.must(err)
	row := make([]sql.NullString, len(columns))
	targets := make([]any, len(row))
	for i := range row {
		targets[i] = &row[i]
	}
	for rows.Next() {
		s.must(rows.Scan(targets...))
		for _, value := range row {
			values = append(values, value.String)
		}
	}
	s.must(rows.Err())
	return values
}

// request returns the body of the response to an HTTP request.
func (s *previewServer) request(method, path, body string) string {
	req, err := http.NewRequestWithContext(s.t.Context(), method, s.url+path, strings.NewReader(body))
	s.must(err)
	req.Header.Set("Content-Type", "application/json")
	res, err := testkit.Client.Do(req)
	s.must(err)
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	s.must(err)
	return string(text)
}
