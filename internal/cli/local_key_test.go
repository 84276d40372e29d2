package cli

import (
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/testkit"
)

// withoutKeyless returns a cli that, like a user's shell, does not allow a server without API keys.
func withoutKeyless(t *testing.T) *cli { return newCLI(t, map[string]string{envKeyless.name: ""}) }

func TestInit_CreatesAPIKey(t *testing.T) {
	t.Parallel()
	for _, flags := range []string{"", "-smtp smtp://127.0.0.1 -from a@example.com", "-container -smtp smtp://mail.example.com -from a@example.com"} {
		dir := t.TempDir()
		c := withoutKeyless(t)
		printed := c.mustRun(append([]string{"init", dir}, strings.Fields(flags)...)...)
		c.mustRun("check", "-config", filepath.Join(dir, configName))
		key, err := os.ReadFile(filepath.Join(dir, "api.key"))
		if err != nil {
			t.Fatal(err)
		}
		secret := strings.TrimSpace(string(key))
		keys := loadTestProject(t, dir).APIKeys
		if len(keys) != 1 || keys[0].SHA256 != testkit.HashKey(secret) || keys[0].Tenant != "default" || len(keys[0].Scopes) != 7 {
			t.Errorf("init %s: got the API keys %v, want that of api.key with every scope", flags, keys)
		}
		if info, err := os.Stat(filepath.Join(dir, "api.key")); err != nil || info.Mode() != fs.FileMode(0o600) {
			t.Errorf("init %s: got %v, %v; want api.key with the mode 0600", flags, info, err)
		}
		if strings.Contains(printed, secret) {
			t.Errorf("init %s printed the API key", flags)
		}
		if got := c.mustRun("keys", "new", "-name", "app", "-scopes", "send", "-config", filepath.Join(dir, configName)); !strings.Contains(got, "api_keys.yaml") {
			t.Errorf("init %s: keys new does not name api_keys.yaml:\n%s", flags, got)
		}
	}
}

// Following the error's advice makes a project without API keys usable.
func TestServe_RejectsProjectWithoutAPIKey(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	config := filepath.Join(dir, configName)
	c := withoutKeyless(t)
	c.mustRun("init", "-smtp", "smtp://127.0.0.1", "-from", "a@example.com", dir)
	if err := os.Remove(filepath.Join(dir, "api_keys.yaml")); err != nil {
		t.Fatal(err)
	}
	var output string
	for command, want := range map[string]int{"check": 3, "check -skip-secrets": 3, "serve": 1, "serve -supervised": 78} {
		stdout, stderr, code := c.run(append(strings.Fields(command), "-config", config)...)
		output = stdout + stderr
		if code != want || !strings.Contains(output, "needs an API key") {
			t.Fatalf("%s: got exit code %d, %q; want %d", command, code, output, want)
		}
	}
	advice := strings.Split(output, `"`)[1]
	_, entry, _ := strings.Cut(c.mustRun(strings.Fields(advice)[1:]...), "SIGHUP:")
	entry, _, _ = strings.Cut(entry, "Callers")
	testkit.WriteFiles(t, dir, map[string]string{"api_keys.yaml": "api_keys:" + entry})
	c.mustRun("check", "-config", config)
}

func TestServe_SimulatedProjectNeedsNoAPIKey(t *testing.T) {
	t.Parallel()
	dir, _ := newSimulatedProject(t)
	c := withoutKeyless(t)
	c.mustRun("list", "-server", c.serve(filepath.Join(dir, configName)).url)
}

func TestCommands_UseLocalKey(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	c := withoutKeyless(t)
	c.mustRun("init", "-smtp", "smtp://127.0.0.1", "-from", "a@example.com", ".")
	settings, err := os.ReadFile(configName)
	if err != nil {
		t.Fatal(err)
	}
	testkit.WriteFiles(t, dir, map[string]string{configName: strings.Replace(string(settings), "127.0.0.1:8080", testkit.FreeAddress(t), 1)})
	server := c.serve(configName)
	c.mustRun("list", "-server", server.url)

	resp, err := http.Get(server.url + "/v1/notifications")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusUnauthorized {
		t.Errorf("without a key: got %s, want 401", resp.Status)
	}
	for _, key := range []string{"", "ntk_other"} {
		if _, stderr, _ := newCLI(t, map[string]string{envKey.name: key}).run("list", "-server", server.url); !strings.Contains(stderr, "set NOTIFIER_API_KEY") {
			t.Errorf("with NOTIFIER_API_KEY=%s: got %q, want an authentication error", key, stderr)
		}
	}
	_, stderr, _ := c.run("relay", "-server", server.url, "-source", "nats://127.0.0.1:1/events", "-region", "eu=http://127.0.0.1:1")
	if !strings.Contains(stderr, "set NOTIFIER_API_KEY_EU") {
		t.Errorf("relay to another region: got %q, want it to require that region's key", stderr)
	}
	if _, log := server.stop(); strings.Contains(log, keyPrefix) {
		t.Errorf("the log has an API key:\n%s", log)
	}
}
