package cli

import (
	"bytes"
	"context"
	"flag"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier/internal/tools/bench"
)

// bashCompletions returns bash's completions for the last word of a command line.
func bashCompletions(t *testing.T, script string, words ...string) []string {
	t.Helper()
	// Like bash, treat an equals sign as a separate word.
	const ask = `source "$1"; shift; COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); _notifier; printf '%s\n' "${COMPREPLY[@]}"`
	cmd := exec.CommandContext(t.Context(), "bash", append([]string{"--norc", "-c", ask, "bash", script, "notifier"}, words...)...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("complete %q: %v\n%s", words, err, out)
	}
	return strings.Fields(string(out))
}

func TestCompletion_Bash(t *testing.T) {
	t.Parallel()
	script := filepath.Join(t.TempDir(), "notifier.bash")
	if err := os.WriteFile(script, []byte(newCLI(t, nil).mustRun("completion", "bash")), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, tc := range map[string]struct{ words, want []string }{
		"commands":                {[]string{""}, commandNames()},
		"a command":               {[]string{"pau"}, []string{"pause", "pauses"}},
		"flags":                   {[]string{"serve", ""}, []string{"-config", "-migrate", "-restored", "-restored-token", "-skip", "-supervised"}},
		"a flag":                  {[]string{"bench", "-p"}, []string{"-pending", "-profiles", "-provider-log"}},
		"a flag with two dashes":  {[]string{"bench", "--or"}, []string{"--order"}},
		"values":                  {[]string{"bench", "-order", ""}, bench.OrderNames()},
		"a value":                 {[]string{"demo", "-once", "-scene", "key"}, []string{"key-reuse"}},
		"a value after =":         {[]string{"pause", "--channel", "=", "web"}, []string{"webpush", "webhook"}},
		"values after =":          {[]string{"bench", "-order", "="}, bench.OrderNames()},
		"no word for a free text": {[]string{"send", "-type", ""}, nil},
		"no word for a file":      {[]string{"check", "-config", ""}, nil},
		"no word for a folder":    {[]string{"init", ""}, nil},
		"a flag before a folder":  {[]string{"init", "-"}, []string{"-container", "-from", "-schemas", "-simulated", "-smtp"}},
		"commands to explain":     {[]string{"help", "s"}, []string{"schema", "serve", "setup-postgres", "simulate", "send", "status", "suppress", "suppressions"}},
		"shells":                  {[]string{"completion", ""}, shellNames()},
		"nothing is known":        {[]string{"nonsense", ""}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if got := bashCompletions(t, script, tc.words...); !slices.Equal(got, tc.want) {
				t.Errorf("got %q for %q, want %q", got, tc.words, tc.want)
			}
		})
	}
}

// sampleCommand returns a made-up command that has every kind of flag.
func sampleCommand() command {
	return command{
		name: "play", args: "[-speed S] DIR", about: "plays the tunes in Ann's folder",
		example: `notifier play -speed fast 'C:\tunes'`,
		envVars: []envVar{{"VOLUME", "how loud it is: 0 to 11"}},
		choices: map[string][]string{"speed": {"slow", "fast"}},
		run: func(c command, _ context.Context, _ *process, args []string) error {
			f := c.flags()
			f.Bool("loud", false, "wake [nearly] everybody's neighbours")
			f.String("speed", "slow", "how `fast`: slow or fast")
			f.String("from", "", "a `FILE` that names them")
			f.Duration("fade-out", 0, ".5s and the like: a `time`")
			_, err := c.parse(f, args, "DIR")
			return err
		},
	}
}

// The zsh and fish scripts must match the golden files, which are known to work in those shells.
func TestCompletion_Golden(t *testing.T) {
	t.Parallel()
	for name, script := range map[string]func(io.Writer, []command){"play.zsh": writeZshCompletion, "play.fish": writeFishCompletion} {
		var b bytes.Buffer
		script(&b, []command{sampleCommand()})
		checkGolden(t, name, b.Bytes())
	}
}

var update = flag.Bool("update", false, "rewrite the golden files")

func checkGolden(t *testing.T, name string, got []byte) {
	t.Helper()
	file := filepath.Join("testdata", name)
	if *update {
		if err := os.WriteFile(file, got, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), string(got)); diff != "" {
		t.Errorf("%s (-want +got):\n%s", name, diff)
	}
}

func TestCompletion_UnknownShell(t *testing.T) {
	t.Parallel()
	_, stderr, code := newCLI(t, nil).run("completion", "tcsh")
	if want := `unsupported shell "tcsh"; allowed: bash, zsh, fish`; code != 2 || !strings.Contains(stderr, want) {
		t.Errorf("got %d, %q, want 2 and %q", code, stderr, want)
	}
}
