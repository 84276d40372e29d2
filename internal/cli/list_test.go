package cli

import (
	"encoding/csv"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
)

func TestList_Filters(t *testing.T) {
	t.Parallel()
	dir, sim := newSimulatedProject(t)
	sim.SetFaults([]simulate.Fault{{Channel: "email", Address: "bob@example.com", Kind: simulate.FaultStatus, Status: 554, Reason: "5.7.1 no"}})
	c := newCLI(t, nil)
	s := c.serve(filepath.Join(dir, configName))
	c.env = map[string]string{"NOTIFIER_SERVER": s.url}
	for i, who := range []string{"ann", "bob", "ann"} {
		c.run(sendArgs(s.url, map[string]string{"-recipient": who, "-key": fmt.Sprint(who, "/", i), "-to": "email=" + who + "@example.com"})...)
	}
	for _, tc := range []struct {
		args []string
		want []string // the keys, in order
	}{
		{nil, []string{"ann/2", "bob/1", "ann/0"}},
		{[]string{"-recipient", "ann"}, []string{"ann/2", "ann/0"}},
		{[]string{"-address", "Bob@example.com"}, []string{"bob/1"}},
		{[]string{"-state", "rejected", "-channel", "email", "-type", "order_shipped"}, []string{"bob/1"}},
		{[]string{"-state", "sent", "-since", "1h"}, []string{"ann/2", "ann/0"}},
		{[]string{"-state", "rejected,delivered"}, []string{"bob/1"}},
		{[]string{"-state", "sent,rejected"}, []string{"ann/2", "bob/1", "ann/0"}},
		{[]string{"-reason", "bad_content"}, nil},
		{[]string{"-until", "1h"}, nil},
		{[]string{"-limit", "2"}, []string{"ann/2", "bob/1"}},
	} {
		out := c.mustRun(append([]string{"list"}, tc.args...)...)
		var got []string
		for _, line := range strings.Split(strings.TrimSpace(out), "\n")[1:] {
			fields := strings.Fields(line)
			got = append(got, fields[len(fields)-1])
		}
		if strings.Join(got, " ") != strings.Join(tc.want, " ") || len(got) == 0 && !strings.HasPrefix(out, "no matching notifications since ") {
			t.Errorf("list %v printed\n%s\nwant %v", tc.args, out, tc.want)
		}
	}
	if out := c.mustRun("list", "-state", "rejected"); !strings.Contains(out, "  email rejected (") || strings.Contains(out, "bob@example.com") {
		t.Errorf("got\n%s\nwant what became of the delivery, and no address", out)
	}
	for flag, want := range map[string]string{"-state": "(state): must be one of pending, sending", "-type": "has no policy and no matching notifications"} {
		if _, stderr, code := c.run("list", flag, "failed"); code != 1 || !strings.Contains(stderr, want) || !strings.HasSuffix(stderr, "; fix the value and retry\n") {
			t.Errorf("%s failed: got %d, %q; want %q and what to do", flag, code, stderr, want)
		}
	}
	var list searchResult
	if err := json.Unmarshal([]byte(c.mustRun("list", "-json", "-recipient", "bob")), &list); err != nil || len(list.Notifications) != 1 {
		t.Errorf("-json: got %d notifications, %v; want 1", len(list.Notifications), err)
	}
}

// The export has one row per matching delivery, in every page, and no cell that a spreadsheet would evaluate.
func TestList_CSV(t *testing.T) {
	t.Parallel()
	const id = "ntf_06h2vpm4j1o01719i8kufcr8u0"
	const one = `{"id":"` + id + `","type":"note","recipient":"=1+1","key":"a;@SUM(1), \"b\"","deliveries":[
		{"channel":"sms","state":"delivered","address":"+1555…"},{"channel":"sms","state":"dead"},{"channel":"email","state":"sent"}]}`
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		next := "a"
		if r.URL.Query().Has("cursor") {
			next = ""
		}
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"notifications":[%s],"next_cursor":%q}`, one+strings.Repeat(","+one, listLimit), next)
	}))
	t.Cleanup(server.Close)
	rows, err := csv.NewReader(strings.NewReader(newCLI(t, nil).mustRun("list", "-server", server.URL, "-state", "sent,delivered", "-channel", "sms", "-csv"))).ReadAll()
	if err != nil || len(rows) != 1+2*(listLimit+1) {
		t.Fatalf("got %d rows, %v; want a header and %d", len(rows), err, 2*(listLimit+1))
	}
	if got, want := strings.Join(rows[1][3:], "|"), `note|'=1+1|sms||'+1555…|delivered||a;'@SUM(1), "b"`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	for cell, want := range map[string]string{"-1": "'-1", " =A1": "' =A1", "\t=A1": "·=A1", "a\n=A1": "a·=A1", "＝A1": "'＝A1", `a;"=A1`: `a;'"=A1`, "a-b=c": "a-b=c"} {
		cells := []string{cell}
		if writeCSVRow(csv.NewWriter(io.Discard), cells...); cells[0] != want {
			t.Errorf("%q: got %q, want %q", cell, cells[0], want)
		}
	}
}

func TestList_CSVOmitsTheOtherDeliveriesOfAMatch(t *testing.T) {
	t.Parallel()
	masked := notifier.Address{Value: "ann@example.com"}.String()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"notifications":[{"deliveries":[{"id":"addressed","address":%q},{"id":"uncertain","possibly":["lost"]}]}]}`, masked)
	}))
	t.Cleanup(server.Close)
	for filter, want := range map[string]string{"-address=ann@example.com": "addressed", "-possibly=lost": "uncertain"} {
		rows, err := csv.NewReader(strings.NewReader(newCLI(t, nil).mustRun("list", "-server", server.URL, filter, "-csv"))).ReadAll()
		if err != nil || len(rows) != 2 || rows[1][0] != want {
			t.Errorf("%s: got %q, %v; want a header and the delivery %s", filter, rows, err, want)
		}
	}
}

// An empty page need not be the last one.
func TestList_FollowsThePages(t *testing.T) {
	t.Parallel()
	const id = "ntf_06h2vpm4j1o01719i8kufcr8u0"
	pages := map[string]string{
		"":  `{"notifications":[{"id":"` + id + `","key":"first"}],"next_cursor":"a","since":"2026-12-01T09:00:00Z"}`,
		"a": `{"notifications":[],"next_cursor":"b","since":"2026-12-01T09:00:00Z"}`,
		"b": `{"notifications":[{"id":"` + id + `","key":"second"}],"next_cursor":"c","since":"2026-12-01T09:00:00Z"}`,
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		q := r.URL.Query()
		if cursor := q.Get("cursor"); q.Has("since") {
			t.Errorf("page %q was requested with since %q, which would exclude older unfinished deliveries", cursor, q.Get("since"))
		}
		w.Header().Set("Content-Type", "application/json")
		_, _ = w.Write([]byte(pages[q.Get("cursor")]))
	}))
	t.Cleanup(server.Close)
	stdout, stderr, code := newCLI(t, nil).run("list", "-server", server.URL, "-limit", "2")
	if code != 0 || !strings.Contains(stdout, "first") || !strings.Contains(stdout, "second") || !strings.Contains(stderr, "there may be more") {
		t.Errorf("got %d\n%s%s\nwant both notifications, and that there may be more", code, stdout, stderr)
	}
}

// The client cuts off a response that exceeds its size limit.
func TestList_RetriesATruncatedPageWithFewerNotifications(t *testing.T) {
	t.Parallel()
	const page = `{"notifications":[{"key":"large","deliveries":[{}]}],"next_cursor":""}`
	for _, c := range []struct {
		largestPage, code int
	}{{smallListPage, 0}, {smallListPage - 1, 1}} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body := page
			if limit, _ := strconv.Atoi(r.URL.Query().Get("limit")); limit > c.largestPage {
				body = page[:len(page)/2]
			}
			w.Header().Set("Content-Type", "application/json")
			_, _ = w.Write([]byte(body))
		}))
		t.Cleanup(server.Close)
		stdout, stderr, code := newCLI(t, nil).run("list", "-server", server.URL, "-csv")
		if code != c.code || strings.Count(stdout, "large") != 1-c.code {
			t.Errorf("pages of up to %d fit: got %d\n%s%s\nwant %d", c.largestPage, code, stdout, stderr, c.code)
		}
	}
}

func TestList_InvalidFilters(t *testing.T) {
	t.Parallel()
	for flag, value := range map[string]string{"-since": "yesterday", "-until": "-2h", "-limit": "0", "-state": ""} {
		if _, stderr, code := newCLI(t, nil).run("list", flag, value); code != 2 || strings.Count(stderr, "\n") != 1 || !strings.Contains(stderr, flag) {
			t.Errorf("%s %q: got %d, %q; want one line about it", flag, value, code, stderr)
		}
	}
}
