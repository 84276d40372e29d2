package service_test

import (
	"io"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/server/config"
	"github.com/notifier/notifier/internal/testkit"
)

func TestUnsubscribePage_ReloadsWithTheTemplates(t *testing.T) {
	t.Parallel()
	p := newProject(t, "127.0.0.1:0")
	s := openService(t, p)
	t.Cleanup(func() { _ = s.Close() })
	defer runService(t, s)()

	wantHeading := func(heading string) {
		t.Helper()
		req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, s.URL()+notifier.UnsubscribePath+"invalid", nil)
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("Accept-Language", "de")
		res, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		defer res.Body.Close()
		if body, err := io.ReadAll(res.Body); !strings.Contains(string(body), "<h1>"+heading+"</h1>") {
			t.Errorf("got %s, %v; want the heading %q", body, err, heading)
		}
	}
	wantHeading("Dieser Link ist ungültig")
	for _, heading := range []string{"Link defekt", "Link unvollständig"} {
		watcher := config.NewWatcher(p)
		testkit.WriteFiles(t, p.TemplatesDir, map[string]string{"_shared/de/unsubscribe.yaml": "invalid_title: " + heading})
		watcher.Poll() // a change is reported by the second poll that sees it
		if !watcher.Poll() {
			t.Errorf("%s: the watcher missed the change", heading)
		}
		var err error
		if p, err = config.Load(config.Sources{File: p.Source, Required: true}, os.Getenv); err != nil {
			t.Fatal(err)
		}
		if err := s.Reload(t.Context(), p); err != nil {
			t.Fatal(err)
		}
		wantHeading(heading)
	}
}
