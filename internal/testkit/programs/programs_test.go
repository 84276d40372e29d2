package programs

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// newSystem returns a system with only the given executable files, whose PATH is its /bin.
func newSystem(t *testing.T, files map[string]string) System {
	t.Helper()
	s := System{root: t.TempDir()}
	t.Setenv("PATH", s.root+"/bin")
	t.Setenv(serversVariable, "")
	for name, text := range files {
		path := s.root + name
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o700)); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

func TestFind(t *testing.T) {
	const macChrome = "/Applications/Google Chrome.app/Contents/MacOS/Google Chrome"
	for _, c := range []struct {
		name, program, want string
		others              map[string]string
	}{
		{"Debian's sbin", "pgbouncer", "/usr/sbin/pgbouncer", map[string]string{}},
		{"Fedora's browser", "chromium", "/bin/chromium-browser", map[string]string{}},
		{"Chrome on macOS", "chromium", macChrome, map[string]string{}},
		{"Chrome beside Chromium", "chromium", "/bin/google-chrome", map[string]string{"/bin/chromium": ""}},
		{"Chromium beside a snap", "chromium", "/bin/chromium-browser", map[string]string{"/bin/chromium": "#!/bin/sh\nexec /snap/bin/chromium"}},
		{"Postgres on the PATH", "psql", "/bin/psql", map[string]string{}},
		{"Homebrew's newest Postgres", "postgres", "/opt/homebrew/opt/postgresql@17/bin/postgres",
			map[string]string{"/opt/homebrew/opt/postgresql@9.6/bin/postgres": ""}},
		{"the server's own client", "psql", "/usr/lib/postgresql/15/bin/psql",
			map[string]string{"/usr/lib/postgresql/15/bin/postgres": "", "/usr/lib/postgresql/17/bin/psql": "", "/bin/psql": ""}},
	} {
		c.others[c.want] = ""
		s := newSystem(t, c.others)
		if got, err := s.Find(c.program); got != s.root+c.want {
			t.Errorf("%s: got %q, %v; want %s", c.name, got, err, c.want)
		}
	}
}

func TestFind_ExplainsHowToInstall(t *testing.T) {
	for _, c := range []struct{ manager, release, program, want string }{
		{"apt-get", "ID=debian", "chromium", "apt-get install chromium chromium-sandbox"},
		{"apt-get", "ID=ubuntu", "chromium", "see https://www.google.com/chrome/"},
		{"dnf", "ID=fedora", "initdb", "dnf install postgresql-server postgresql-contrib"},
		{"brew", "", "redis-cli", ": brew install redis"},
		{"pacman", "ID=arch", "nats-server", "see https://nats.io/download/"},
	} {
		s := newSystem(t, map[string]string{"/bin/" + c.manager: "", "/etc/os-release": c.release})
		if _, err := s.Find(c.program); !errors.Is(err, ErrMissing) || !strings.HasSuffix(err.Error(), c.want) {
			t.Errorf("%s on %s: got %v, want %q", c.program, c.release, err, c.want)
		}
	}
}

// The variable never falls back to the installed servers, because a test would then pass on the wrong version.
func TestFind_ServersVariable(t *testing.T) {
	for _, program := range []string{"redis-server", "redis-cli", "initdb", "psql"} {
		s := newSystem(t, map[string]string{"/bin/" + program: "", "/conda/" + program: ""})
		t.Setenv(serversVariable, s.root+"/conda")
		if got, err := s.Find(program); got != s.root+"/conda/"+program {
			t.Errorf("got %q, %v; want the %s of the variable", got, err, program)
		}
		t.Setenv(serversVariable, s.root+"/typo")
		if _, err := s.Find(program); errors.Is(err, ErrMissing) || !strings.Contains(fmt.Sprint(err), serversVariable) {
			t.Errorf("%s: got %v, want an error that names the variable and skips no test", program, err)
		}
	}
}

func TestInstall_ContinuesAfterAnUnknownPackage(t *testing.T) {
	if testing.Short() {
		t.Skip("runs sh")
	}
	const onlyNATS = "#!/bin/sh\nfor last; do :; done\n" + `[ "$last" = nats-server ] && /bin/cp "$0" "$PATH/nats-server"`
	for _, manager := range []string{"dnf", "brew"} {
		s := newSystem(t, map[string]string{"/bin/" + manager: onlyNATS, "/bin/sudo": "#!/bin/sh\n" + `[ "$1" = -n ] && shift && exec "$@"`})
		err := s.Install(t.Output(), false)
		if !errors.Is(err, ErrMissing) || !strings.Contains(err.Error(), manager+" install pgbouncer") || strings.Contains(err.Error(), "NATS") {
			t.Errorf("%s: got %v, want a list of everything except NATS", manager, err)
		}
	}
}

func TestInstall_NeedsZshOnlyIfThorough(t *testing.T) {
	for _, thorough := range []bool{false, true} {
		s := newSystem(t, nil)
		s.Thorough = thorough
		if err := s.Install(t.Output(), false); strings.Contains(fmt.Sprint(err), "zsh") != thorough {
			t.Errorf("with Thorough set to %t: got %v", thorough, err)
		}
	}
}

func TestReport(t *testing.T) {
	s := newSystem(t, map[string]string{"/bin/brew": "", "/bin/nats-server": ""})
	var results []byte
	addTest := func(name, action string, output error) {
		results = fmt.Appendf(results, `{"Action": "output", "Test": %q, "Output": %q}`+"\n", name, output)
		results = fmt.Appendf(results, `{"Action": %q, "Test": %q}`+"\n", action, name)
	}
	var out strings.Builder
	addTest("TestLarge", "skip", errors.New("too large"))
	if err := s.Report(&out, results); err != nil || out.Len() > 0 {
		t.Errorf("with an unrelated skip: got %v, %q; want no report", err, &out)
	}
	for program, action := range map[string]string{"psql": "skip", "postgres": "skip", "initdb": "fail", "chromium": "skip"} {
		_, err := s.Find(program)
		addTest("Test_"+program, action, err)
	}
	if err := s.Report(&out, results); err != nil {
		t.Fatal(err)
	}
	got := strings.Join(strings.Fields(out.String()), " ")
	for text, want := range map[string]bool{
		"Postgres 2 brew install postgresql@17": true, "Chrome 1 brew install google-chrome": true, "conda-forge": true, "NATS": false,
	} {
		if strings.Contains(got, text) != want {
			t.Errorf("contains %q: want %v in:\n%s", text, want, &out)
		}
	}
}
