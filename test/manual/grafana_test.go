package manual

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/testkit/e2e"
)

// grafanaDashboard holds the fields of a file in deploy/grafana that the tests check.
type grafanaDashboard struct {
	ID         *int
	UID, Title string
	Templating struct {
		List []struct{ Name, Type, AllValue string }
	}
	Panels []panel
}

type panel struct {
	Type, Title, Description string
	Datasource               struct{ UID string }
	GridPos                  struct{ X, Y, W, H int }
	FieldConfig              struct{ Defaults struct{ Unit string } }
	Targets                  []struct {
		Expr, LegendFormat string
		Instant            bool
	}
}

func readGrafanaDashboards(t *testing.T) (all []grafanaDashboard) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(e2e.DeployDir, "grafana", "*.json"))
	if err != nil || len(files) == 0 {
		t.Fatalf("the boards are %v, %v", files, err)
	}
	for _, name := range files {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		var b grafanaDashboard
		if err := json.Unmarshal(text, &b); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		all = append(all, b)
	}
	return all
}

// The dashboards can be imported into any Grafana, and every panel is labeled and fits the grid.
func TestGrafana_DashboardsArePortable(t *testing.T) {
	t.Parallel()
	for _, b := range readGrafanaDashboards(t) {
		if b.ID != nil || b.UID == "" || len(b.Templating.List) == 0 || b.Templating.List[0].Type != "datasource" {
			t.Errorf("%s: want no id, a uid for links, and first a variable for the datasource", b.Title)
		}
		taken := map[[2]int]string{}
		for _, p := range b.Panels {
			if p.Type == "row" {
				continue
			}
			where := b.Title + ": " + p.Title
			if p.Title == "" || !strings.HasSuffix(p.Description, ".") || p.FieldConfig.Defaults.Unit == "" || len(p.Targets) == 0 {
				t.Errorf("%s: want a title, a description in sentences, a unit, and something to show", where)
			}
			if p.Datasource.UID != "${datasource}" {
				t.Errorf("%s: got datasource %q, want the variable", where, p.Datasource.UID)
			}
			for _, target := range p.Targets {
				if !strings.Contains(target.Expr, `job=~"$job"`) && !strings.Contains(target.Expr, `job=~"$relay"`) {
					t.Errorf("%s: %s does not filter by $job or $relay", where, target.Expr)
				}
				if p.Type == "stat" && !target.Instant {
					t.Errorf("%s: want an instant query, or the panel keeps its last value when the series ends", where)
				}
			}
			for x := p.GridPos.X; x < p.GridPos.X+p.GridPos.W; x++ {
				for y := p.GridPos.Y; y < p.GridPos.Y+p.GridPos.H; y++ {
					if other := taken[[2]int{x, y}]; other != "" || x >= 24 {
						t.Fatalf("%s: overlaps %q or exceeds the grid", where, other)
					}
					taken[[2]int{x, y}] = p.Title
				}
			}
		}
	}
}
