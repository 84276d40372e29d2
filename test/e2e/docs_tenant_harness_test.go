package e2e

import (
	"context"
	"fmt"
	"os/exec"
	"slices"
	"strings"

	"github.com/notifier/notifier/internal/testkit"
)

// tenantKeysConfig returns an api_keys setting. Each tenant has a confined key, "key-of-TENANT". The tenant "default" has
// the operator's key, "everyday-key", which is not confined.
func tenantKeysConfig(tenants ...string) string {
	const entry = "  - {name: %[1]s, tenant: %[1]s, scopes: [send, read, operate], tenant_only: %t, sha256: %q}\n"
	config := "api_keys:\n" + fmt.Sprintf(entry, "default", false, testkit.HashKey("everyday-key"))
	for _, tenant := range tenants {
		config += fmt.Sprintf(entry, tenant, true, testkit.HashKey("key-of-"+tenant))
	}
	return config
}

// operatorScript is a shell block of the manual that a test runs under different conditions.
type operatorScript struct {
	term *terminal
	text string
}

// findOperatorScript returns the first block of a page that contains text.
func findOperatorScript(term *terminal, page, text string) operatorScript {
	term.t.Helper()
	for _, example := range readShellExamples(term.t, repoPath("docs", page)) {
		if block := strings.Join(example.commands, "\n"); strings.Contains(block, text) {
			return operatorScript{term, term.ports.Replace(block)}
		}
	}
	term.t.Fatalf("%s has no block with %q", page, text)
	return operatorScript{}
}

// withFailing returns a script in which a program fails whenever its arguments contain text.
func (s operatorScript) withFailing(program, text string) operatorScript {
	// The shell writes the wrapper, because a file that this process has just written can be too busy to execute.
	const setUp = `cat >'%[1]s/%[2]s' <<'WRAPPER'
#!/bin/sh
case "$*" in *'%[3]s'*) echo injected failure >&2; exit 1;; esac
PATH=${PATH#*:}
exec %[2]s "$@"
WRAPPER
chmod +x '%[1]s/%[2]s'
PATH='%[1]s':$PATH
`
	s.text = fmt.Sprintf(setUp, s.term.t.TempDir(), program, text) + s.text
	return s
}

// run runs the script with additional variables, in a shell that continues after a failure. The shell must stay open.
func (s operatorScript) run(env ...string) (output string, ok bool) {
	t := s.term.t
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", "-c", s.text+"\necho exit status $?")
	cmd.Dir = s.term.dir
	cmd.Env = slices.Concat(s.term.env, env)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("the block closed the shell: %v\n%s", err, out)
	}
	return string(out), strings.HasSuffix(string(out), "exit status 0\n")
}

func (s operatorScript) wantSuccess(env ...string) (output string) {
	s.term.t.Helper()
	output, ok := s.run(env...)
	if !ok {
		s.term.t.Fatalf("with %q, the block failed:\n%s", env, output)
	}
	return output
}

func (s operatorScript) wantError(want string, env ...string) {
	s.term.t.Helper()
	if output, ok := s.run(env...); ok || !strings.Contains(output, want) {
		s.term.t.Fatalf("with %q, the block printed\n%swant the error %q", env, output, want)
	}
}
