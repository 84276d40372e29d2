package api

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/request"
	"github.com/notifier/notifier/internal/ingress/calls"
)

const exportPath = "/v1/export?since=2026-12-01T00:00:00Z"

// fakeExporter exports one record for each of up to two notifications.
type fakeExporter struct {
	*fakeSearcher
	content, tenant, by string
}

func (f *fakeExporter) Export(_ context.Context, tenant, by string, ids []notifier.ID) (records []request.Record, read int, _ error) {
	f.tenant, f.by = tenant, by
	for _, id := range ids[:min(len(ids), 2)] {
		records = append(records, request.Record{
			Delivery: notifier.DeliveryID{Notification: id}, Notification: id, TemplateVersion: "0123456789abcdef", Channel: notifier.ChannelEmail,
			State: notifier.StateSent, Content: []byte(f.content), Attachments: []request.RecordedFile{{SHA256: strings.Repeat("0", 64)}},
		})
	}
	return records, len(records), nil
}

func newExportAPI(page notifier.Page, change ...func(*Config)) (*testAPI, *fakeExporter) {
	f := &fakeExporter{fakeSearcher: &fakeSearcher{page: page}, content: `{"a": 1}`}
	return newTestAPI(append(change, func(c *Config) {
		f.Backend = c.Backend
		c.Backend = f
	})...), f
}

func TestExport_Cursor(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		found notifier.Page
		want  string
	}{
		"nothing found":       {notifier.Page{}, ""},
		"last page":           {notifier.Page{IDs: []notifier.ID{{9}, {8}}}, ""},
		"full page":           {notifier.Page{IDs: []notifier.ID{{9}, {8}}, Next: notifier.ID{5}}, notifier.ID{5}.String()},
		"search stopped":      {notifier.Page{Next: notifier.ID{5}}, notifier.ID{5}.String()},
		"last page cut short": {notifier.Page{IDs: []notifier.ID{{9}, {8}, {7}}}, notifier.ID{8}.String()},
	} {
		s, _ := newExportAPI(tc.found)
		w := s.doRequest("GET", exportPath, "")
		if want := `],"next_cursor":"` + tc.want + `"}`; w.Code != http.StatusOK || !strings.HasSuffix(w.Body.String(), want) {
			t.Errorf("%s: got %d %s, want the end %s", name, w.Code, w.Body, want)
		}
		if got, want := strings.Count(w.Body.String(), `"content":{"a":1}`), min(len(tc.found.IDs), 2); got != want {
			t.Errorf("%s: got the stored content %d times, want %d", name, got, want)
		}
	}
}

// A webhook's body that was written as text must neither fail a page nor break a record's line.
func TestExport_KeepsRepeatedNamesOnOneLine(t *testing.T) {
	t.Parallel()
	s, f := newExportAPI(notifier.Page{IDs: []notifier.ID{{9}}})
	f.content = "{\"a\": 1.50,\n\"a\": 2}"
	w := httptest.NewRecorder()
	s.ServeHTTP(w, httptest.NewRequest("GET", "http://localhost"+exportPath, nil))
	if want := `"content":{"a":1.50,"a":2}`; !strings.Contains(w.Body.String(), want) {
		t.Errorf("got %d %s, want %s", w.Code, w.Body, want)
	}
}

func TestExport_StaysWithinTheKeysTenantAndTypes(t *testing.T) {
	t.Parallel()
	key := secretKey("archive", "shop", []calls.Scope{calls.ScopeExport})
	key.Types = []string{"order_*"}
	s, f := newExportAPI(notifier.Page{}, func(c *Config) { c.Ring = calls.NewKeyring([]calls.Key{key}) })
	s.doRequest("GET", exportPath+"&recipient=u_42&limit=2000", "", bearerHeader("archive")...)
	want := notifier.Search{Tenant: "shop", Types: key.Types, Limit: 2000, Filter: notifier.Filter{Recipient: "u_42", Since: time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC)}}
	if diff := cmp.Diff(want, f.lastSearch); diff != "" || f.tenant != "shop" || f.by != key.Name {
		t.Errorf("exported %q as %q; search (-want +got):\n%s", f.tenant, f.by, diff)
	}
	wantProblem(t, s.doRequest("GET", exportPath+"&type=login_code", "", bearerHeader("archive")...), http.StatusForbidden, notifier.CodeForbidden, "type")
}

func TestExport_BadParameters(t *testing.T) {
	t.Parallel()
	s, _ := newExportAPI(notifier.Page{})
	for path, field := range map[string]string{
		"/v1/export": "since", "/v1/export?since=": "since", exportPath + "&until=2026-11-01T00:00:00Z": "until", exportPath + "&limit=2001": "limit",
		exportPath + "&cursor=x": "cursor", exportPath + "&recipient=": "recipient",
	} {
		wantProblem(t, s.doRequest("GET", path, ""), http.StatusBadRequest, notifier.CodeInvalid, field)
	}
}

// A period that retention has deleted would otherwise look like one without messages.
func TestExport_WarnsAboutDeletedRecords(t *testing.T) {
	t.Parallel()
	path := "/v1/export?since=" + time.Now().Add(-48*time.Hour).UTC().Format(time.RFC3339)
	for kept, want := range map[time.Duration]bool{47 * time.Hour: true, 49 * time.Hour: false, 0: false} {
		s, _ := newExportAPI(notifier.Page{}, func(c *Config) { c.RecordsKept = kept })
		if got := s.doRequest("GET", path, "").Header().Get("Warning"); strings.Contains(got, "may be incomplete") != want {
			t.Errorf("records kept for %s: got the warning %q, want one: %t", kept, got, want)
		}
	}
}
