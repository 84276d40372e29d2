package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

func TestCapsShow(t *testing.T) {
	t.Parallel()
	t.Run("sqlite", func(t *testing.T) {
		dir, _ := newSimulatedProject(t)
		testCapsShow(t, filepath.Join(dir, configName))
	})
	t.Run("postgres", func(t *testing.T) {
		stores := servertest.NewPostgres(t).Database(t) + "\nclaims: " + servertest.NewRedis(t).URL()
		dir, _ := newSimulatedProject(t)
		config := filepath.Join(dir, configName)
		text, err := os.ReadFile(config)
		if err != nil {
			t.Fatal(err)
		}
		testkit.WriteFiles(t, dir, map[string]string{configName: strings.Replace(string(text), "sqlite:notifier.db", stores, 1)})
		newCLI(t, nil).mustRun("migrate", "-config", config)
		testCapsShow(t, config)
	})
}

func testCapsShow(t *testing.T, config string) {
	c := newCLI(t, nil)
	server := c.serve(config).url
	c.env = map[string]string{"NOTIFIER_SERVER": server}
	const recipient = "ann+é/1&2"
	for _, key := range []string{"a", "b", "c"} {
		c.mustRun(sendArgs(server, map[string]string{"-key": key, "-recipient": recipient, "-data": "order_id:=42", "-wait": "25s"})...)
	}
	show := func(args ...string) string { return c.mustRun(append([]string{"caps", "show"}, args...)...) }
	const row = "per-order order_shipped email "
	wantLines(t, regexp.MustCompile(`\d{4}-\S+Z`).ReplaceAllString(show(recipient, "-data", "order_id=42"), "TIME"),
		row+"3/3 full 0/2 1h suppress TIME", "per-order order_shipped sms 0/3 0/2 1h suppress -")
	wantLines(t, show(recipient), row+"?/3 ?/2 1h suppress add -data order_id=VALUE", "nudges price_drop fcm 0/5 - 24h defer -")
	wantLines(t, show(recipient, "-data", "order_id=43"), row+"0/3 0/2 1h suppress -")
	wantLines(t, show("bob", "-data", "order_id=42"), row+"0/3 0/2 1h suppress -")
	wantLines(t, show(recipient, "-type", "weekly_digest"), "no frequency caps apply")

	var list struct{ Caps []notifier.CapUsage }
	out := show(recipient, "-type", "order_shipped", "-data", "order_id=42", "-json")
	full := func(u notifier.CapUsage) bool {
		return *u.Count == 3 && time.Until(u.FreesAt).Round(time.Hour) == time.Hour
	}
	if err := json.Unmarshal([]byte(out), &list); err != nil || !slices.ContainsFunc(list.Caps, full) {
		t.Errorf("got %s, %v; want a full cap that frees in an hour", out, err)
	}

	for _, tc := range []struct {
		args, want string
		code       int
	}{
		{"show", "requires RECIPIENT", 2},
		{"reset bob", `unknown subcommand "reset"`, 2},
		{"show bob -data order_id", "expected name=value", 2},
		{"show bob -data order=1", "allowed: order_id", 1},
		{"show bob -type nope", "unknown_type", 1},
	} {
		if _, stderr, code := c.run(strings.Fields("caps " + tc.args)...); code != tc.code || !strings.Contains(stderr, tc.want) {
			t.Errorf("caps %s: got %d, %q; want %d, %q", tc.args, code, stderr, tc.code, tc.want)
		}
	}
}
