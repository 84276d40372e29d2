package addresslist

import (
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/server/config"
)

func TestRead_WarnsAboutSoftBouncesAndMissingPages(t *testing.T) {
	t.Parallel()
	const ann, bob = `{"email": "ann@example.com"}`, `{"email": "bob@example.com"}`
	for name, tc := range map[string]struct{ text, want string }{
		"soft bounce":         {"email,Bounce Type\nann@example.com,Hard\nbob@example.com,Soft Bounce", `f:3: warning: "Soft Bounce" marks`},
		"two soft bounces":    {"email,type\nann@example.com,soft\nbob@example.com,soft", `f:2: warning: "soft" marks`},
		"soft bounce in JSON": {ann + `{"email": "bob@example.com", "bounceType": "Transient"}`, `"Transient" marks a soft bounce`},
		"surname Soft":        {"email,surname,type\nann@example.com,Soft,hard\nbob@example.com,Lee,hard", ""},
		"first page":          {`{"members": [` + ann + "," + bob + `], "total_items": 340}`, "2 of the export's 340 records"},
		"nested total":        {`{"meta": {"total": 3}, "data": [` + ann + "," + bob + `]}`, "2 of the export's 3 records"},
		"joined pages":        {`{"members": [` + ann + `], "total": 2} {"members": [` + bob + `], "total": 2}`, ""},
		"repeated address":    {`{"TotalCount": 3, "Bounces": [` + ann + "," + ann + "," + bob + `]}`, ""},
		"customer's total":    {ann + `{"email": "bob@example.com", "total": 90}`, ""},
	} {
		t.Run(name, func(t *testing.T) {
			r := Reader{File: "f", Kinds: new(config.Channels).Kinds()}
			list, err := r.Read(strings.NewReader(tc.text))
			if err != nil {
				t.Fatal(err)
			}
			if list.Count != 2 || len(list.Problems) > 0 {
				t.Errorf("got %d addresses and problems %v, want both addresses", list.Count, list.Problems)
			}
			wantCount := 1
			if tc.want == "" {
				wantCount = 0
			}
			notes := strings.Join(list.Notes, "\n")
			if strings.Count(notes, "warning:") != wantCount || !strings.Contains(notes, tc.want) {
				t.Errorf("got notes %q, want the warning %q", notes, tc.want)
			}
		})
	}
}

func TestRead_ReportsAddressInFieldNamedTotal(t *testing.T) {
	t.Parallel()
	r := Reader{File: "f", Kinds: new(config.Channels).Kinds()}
	list, err := r.Read(strings.NewReader(`{"email": "ann@example.com"} {"email": "bob@example.com", "total": "eve@example.com"}`))
	if err != nil {
		t.Fatal(err)
	}
	if notes := strings.Join(list.Notes, "\n"); !strings.Contains(notes, `field "total"`) {
		t.Errorf("got notes %q, want one about the skipped address", notes)
	}
}
