package cli

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/text/nearest"
)

func TestHelp_OfOneCommand(t *testing.T) {
	t.Parallel()
	c := newCLI(t, nil)
	for _, cmd := range commands() {
		help := c.mustRun(cmd.name, "-h")
		if again := c.mustRun("help", cmd.name); again != help {
			t.Errorf("got %q from help %s, want what -h prints: %q", again, cmd.name, help)
		}
		for _, want := range []string{"\n\n" + cmd.name + " " + cmd.about + ".\n", "\nexample:\n  notifier " + cmd.name} {
			if !strings.Contains(help, want) {
				t.Errorf("got %q from %s -h, want %q in it", help, cmd.name, want)
			}
		}
	}
	if got, want := c.mustRun("help"), c.mustRun("-h"); got != want {
		t.Errorf("got %q from help, want what -h prints: %q", got, want)
	}
}

func TestHelp_UnknownCommand(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{
		"nonsense": `unknown command "nonsense"; commands: demo, init`,
		"sned":     `did you mean "send"?`,
	} {
		if _, stderr, code := newCLI(t, nil).run("help", name); code != 2 || !strings.Contains(stderr, want) {
			t.Errorf("got %d, %q from help %s, want 2 and %q", code, stderr, name, want)
		}
	}
}

// A command's help lists every environment variable that it reads.
func TestHelp_Environment(t *testing.T) {
	t.Parallel()
	dir, _ := newSimulatedProject(t)
	for name, args := range map[string][]string{
		"send":     {"-type", "t", "-recipient", "r", "-key", "k"},
		"status":   {"-key", "k"},
		"pause":    {"-type", "t"},
		"resume":   {"pau_1"},
		"pauses":   nil,
		"suppress": {"-recipient", "r"}, "unsuppress": {"sup_1"}, "suppressions": nil,
		"keys":   {"new", "-name", "n", "-tenant", "t", "-scopes", "send"},
		"check":  {"-config", dir + "/" + configName},
		"render": {"login_code", "-config", dir + "/" + configName, "-data", "code=1"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			help := newCLI(t, nil).mustRun(name, "-h")
			var asked []string
			getenv := func(name string) string {
				asked = append(asked, name)
				if name == "NOTIFIER_SERVER" {
					return "http://" + closedPort
				}
				return ""
			}
			execute(t.Context(), &process{getenv: getenv, stdin: os.Stdin, stdout: t.Output(), stderr: t.Output()}, append([]string{name}, args...))
			for _, a := range asked {
				if !regexp.MustCompile(`(?m)^  (.*, )?` + a + `(, .*)?$`).MatchString(help) {
					t.Errorf("%s asks for %s, want it in its help:\n%s", name, a, help)
				}
			}
		})
	}
}

func TestNearest(t *testing.T) {
	t.Parallel()
	for typed, want := range map[string]string{
		"srve": "serve", "sned": "send", "stauts": "status", "puase": "pause", "checks": "check", "SEND": "",
		"nonsense": "", "ls": "", "x": "", "": "", "versión": "version",
	} {
		if got := nearest.Word(typed, commandNames()); got != want {
			t.Errorf("got %q for %q, want %q", got, typed, want)
		}
	}
}

func TestHelp_NoCommand(t *testing.T) {
	t.Parallel()
	c := newCLI(t, nil)
	if stdout, stderr, code := c.run(); code != 2 || stdout != c.mustRun("help") || stderr != "notifier: missing command\n" {
		t.Errorf("got %d, %q and %q; want 2, the help and an error", code, stdout, stderr)
	}
}
