package templates_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/fstest"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/templates"
)

func TestLoad_SameTextAsStringAndNumber(t *testing.T) {
	t.Parallel()
	set, problems := templates.Load(fstest.MapFS{
		"note/sms.yaml":     {Data: []byte("text: '{{.v}}'")},
		"note/webhook.yaml": {Data: []byte("body: {v: '{{.v}}'}")},
	}, ".")
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	for channel, want := range map[notifier.Channel]string{notifier.ChannelSMS: "map[text:a b]", notifier.ChannelWebhook: "map[body:map[v:a b]]"} {
		if got, err := set.Find("note", channel, "").Render(map[string]any{"v": "a b"}); err != nil || fmt.Sprint(got) != want {
			t.Errorf("%s: got %v, %v, want %s", channel, got, err, want)
		}
	}
}

// loadPage loads an email that has 100 actions in conditional comments.
func loadPage(previous *templates.Set) *templates.Set {
	set, _ := templates.LoadWith(fstest.MapFS{
		"note/email.yaml": {Data: []byte("subject: Hi\nhtml_file: email.html")},
		"note/email.html": {Data: []byte(strings.Repeat("<!--[if mso]>{{.v}}<![endif]-->", 100))},
	}, ".", templates.Options{Previous: previous})
	return set
}

func TestLoadWith_PreviousSavesAllocations(t *testing.T) {
	previous := loadPage(nil)
	alone := testing.AllocsPerRun(3, func() { loadPage(nil) })
	shared := testing.AllocsPerRun(3, func() { loadPage(previous) })
	if shared > alone/2 {
		t.Errorf("a load makes %.0f allocations with the previous set, and %.0f without it", shared, alone)
	}
}

func TestLoadWith_PreviousIsInUse(t *testing.T) {
	t.Parallel()
	running := loadPage(nil)
	want := strings.Repeat("<!--[if mso]>A&amp;B<![endif]-->", 100)
	render := func(set *templates.Set) {
		if got, err := set.Find("note", notifier.ChannelEmail, "").Render(map[string]any{"v": "A&B"}); err != nil || got["html"] != want {
			t.Errorf("got %v, %v", got, err)
		}
	}
	var wg sync.WaitGroup
	for range 10 {
		wg.Go(func() { render(running) })
		wg.Go(func() { render(loadPage(running)) })
	}
	wg.Wait()
}
