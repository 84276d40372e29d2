package cli

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// Another person's message can suppress a shared address.
func TestExportPerson_OmitsOtherRecipients(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, `{"deliveries": [], "next_cursor": "", "suppressions": [
			{"id": "sup_1", "delivery": "dlv_of_ann", "delivery_recipient": "ann"},
			{"id": "sup_2", "delivery": "dlv_of_bob", "delivery_recipient": "bob"}]}`)
	}))
	defer server.Close()
	stdout, stderr, code := newCLI(t, nil).run("export", "-server", server.URL, "-recipient", "ann", "-everything", "-address", "family@example.com")
	if code != 0 || !strings.Contains(stdout, "dlv_of_ann") || !strings.Contains(stdout, "sup_2") || strings.Contains(stdout, "bob") {
		t.Errorf("got %d, %s%s; want both suppressions, and only Ann's delivery", code, stdout, stderr)
	}
}
