package test

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// One attempt must make exactly one request. These tests forbid the module versions and Go idioms
// that are known to retry silently. How the current libraries handle a lost response is tested in
// channels/channelstest, channels/fcm, redisscript and internal/storage/postgres.

// resendingRange is a range of a module's versions, [from, before), that retries silently.
type resendingRange struct{ module, from, before, why string }

var resendingVersions = []resendingRange{
	{"golang.org/x/net", "v0.0.0", "v0.52.0", "its HTTP/2 sends a request again without end when the stream is reset with PROTOCOL_ERROR"},
	{"github.com/jackc/pgx/v5", "v5.9.0", "v5.13.0", "it calls a statement whose reply is lost safe to retry, a commit too"},
}

func parseRequirements(t *testing.T, mod string) map[string]string {
	t.Helper()
	versions := map[string]string{}
	for _, m := range regexp.MustCompile(`(?m)^\s*(?:require )?(\S+\.\S+/\S+) (v[0-9]\S*)`).FindAllStringSubmatch(mod, -1) {
		versions[m[1]] = m[2]
	}
	return versions
}

// isOlder reports whether version a precedes b. Both have the form vMAJOR.MINOR.PATCH.
func isOlder(t *testing.T, a, b string) bool {
	t.Helper()
	parts := func(v string) (n []int) {
		v, _, _ = strings.Cut(strings.TrimPrefix(v, "v"), "-")
		for part := range strings.SplitSeq(v, ".") {
			i, err := strconv.Atoi(part)
			if err != nil {
				t.Fatalf("read the version %s: %v", v, err)
			}
			n = append(n, i)
		}
		return n
	}
	return slices.Compare(parts(a), parts(b)) < 0
}

// checkModules returns a problem for each module in a go.mod file that may retry silently.
func checkModules(t *testing.T, mod string) (wrong []string) {
	t.Helper()
	versions := parseRequirements(t, mod)
	for _, r := range resendingVersions {
		v, ok := versions[r.module]
		switch {
		case !ok:
			wrong = append(wrong, r.module+" is not required: whatever others ask for would do")
		case !isOlder(t, v, r.from) && isOlder(t, v, r.before):
			wrong = append(wrong, fmt.Sprintf("%s %s: %s; at least %s is needed", r.module, v, r.why, r.before))
		}
		if regexp.MustCompile(`(?m)^\s*(?:replace )?` + regexp.QuoteMeta(r.module) + `\s.*=>`).MatchString(mod) {
			wrong = append(wrong, r.module+" is replaced: look at what the replacement does when a reply is lost")
		}
	}
	return wrong
}

func TestResends_Versions(t *testing.T) {
	t.Parallel()
	b, err := os.ReadFile("go.mod")
	if err != nil {
		t.Fatal(err)
	}
	mod := string(b)
	for _, wrong := range checkModules(t, mod) {
		t.Error(wrong)
	}
	versions := parseRequirements(t, mod)
	with := func(module, version string) string {
		return strings.Replace(mod, module+" "+versions[module], module+" "+version, 1)
	}
	for _, c := range []struct {
		mod  string
		want int
	}{
		{with("golang.org/x/net", "v0.51.0"), 1},
		{with("golang.org/x/net", "v0.0.0-20220403103023-749bd193bc2b"), 1},
		{with("golang.org/x/net", "v0.52.0"), 0},
		{with("github.com/jackc/pgx/v5", "v5.8.0"), 0},
		{with("github.com/jackc/pgx/v5", "v5.9.0"), 1},
		{with("github.com/jackc/pgx/v5", "v5.12.0"), 1},
		{mod + "\nreplace golang.org/x/net => ../net\n", 1},
		{"module x\n", 2},
	} {
		if got := checkModules(t, c.mod); len(got) != c.want {
			t.Errorf("got %q, want %d findings", got, c.want)
		}
	}
}

// apiClientDirs lists the packages that call only notifier's own API, where the idempotency key makes a retry safe.
// The lab also calls the stateless proxy, which ignores the key, but internal/tools/stage does not reuse connections,
// so net/http never retries there.
var apiClientDirs = []string{"cmd/notifier", "internal/tools/demo", "internal/tools/lab", "internal/tools/stage"}

// findSilentRetries finds code that makes net/http or go-redis retry. If callsUs is true, the file calls only
// notifier's own API, so only go-redis is checked.
func findSilentRetries(file *ast.File, callsUs bool) (found []token.Pos, why []string) {
	report := func(n ast.Node, reason string) { found, why = append(found, n.Pos()), append(why, reason) }
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.SelectorExpr:
			name := selectorName(n)
			if !callsUs && slices.Contains([]string{"http.DefaultClient", "http.DefaultTransport", "http.Get", "http.Head", "http.Post", "http.PostForm"}, name) {
				report(n, name+" follows redirects with the whole request: use channels.NewClient")
			}
		case *ast.CompositeLit:
			kind, ok := n.Type.(*ast.SelectorExpr)
			if ok && strings.HasPrefix(selectorName(kind), "redis.") && strings.HasSuffix(kind.Sel.Name, "Options") && !neverRetries(n) {
				report(n, selectorName(kind)+" without MaxRetries: -1 sends a command up to four times")
			}
		case *ast.CallExpr:
			if f, ok := n.Fun.(*ast.SelectorExpr); ok && !callsUs && (f.Sel.Name == "Set" || f.Sel.Name == "Add") && len(n.Args) == 2 && isIdempotencyKey(n.Args[0]) {
				report(n, "under this name net/http sends a request again when a kept connection breaks: write the name in lower case into the map")
			}
		case *ast.KeyValueExpr:
			if !callsUs && isIdempotencyKey(n.Key) {
				report(n, "under this name net/http sends a request again when a kept connection breaks: write it in lower case")
			}
		}
		return true
	})
	return found, why
}

func selectorName(n *ast.SelectorExpr) string {
	if x, ok := n.X.(*ast.Ident); ok {
		return x.Name + "." + n.Sel.Name
	}
	return n.Sel.Name
}

func neverRetries(options *ast.CompositeLit) bool {
	return slices.ContainsFunc(options.Elts, func(e ast.Expr) bool {
		kv, ok := e.(*ast.KeyValueExpr)
		if !ok {
			return false
		}
		name, _ := kv.Key.(*ast.Ident)
		minus, _ := kv.Value.(*ast.UnaryExpr)
		return name != nil && name.Name == "MaxRetries" && minus != nil && minus.Op == token.SUB
	})
}

// isIdempotencyKey reports whether e is a header name that makes net/http retry a request.
func isIdempotencyKey(e ast.Expr) bool {
	lit, ok := e.(*ast.BasicLit)
	return ok && (lit.Value == `"Idempotency-Key"` || lit.Value == `"X-Idempotency-Key"`)
}

func TestResends_Source(t *testing.T) {
	t.Parallel()
	files, set := 0, token.NewFileSet()
	err := filepath.WalkDir(".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if name == "internal/testkit/servertest" {
			return fs.SkipDir // its Redis client only inspects test servers
		}
		if name == "internal/testkit/e2e" {
			return fs.SkipDir // it only calls test servers
		}
		if entry.IsDir() {
			return skipIgnoredDir(name, entry)
		}
		if path.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go") {
			return nil
		}
		file, err := parser.ParseFile(set, name, nil, 0)
		if err != nil {
			return err
		}
		files++
		found, why := findSilentRetries(file, slices.Contains(apiClientDirs, filepath.ToSlash(filepath.Dir(name))))
		for i := range found {
			t.Errorf("%s: %s", set.Position(found[i]), why[i])
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if files < 100 {
		t.Errorf("only %d files were looked at", files)
	}
}

func TestResends_SourceIsFound(t *testing.T) {
	t.Parallel()
	for body, want := range map[string]int{
		`http.DefaultClient.Do(r)`:                                  1,
		`http.Post("u", "t", nil)`:                                  1,
		`client.Post("u", "t", nil)`:                                0,
		`r.Header.Set("Idempotency-Key", k)`:                        1,
		`r.Header["idempotency-key"] = []string{k}`:                 0,
		`_ = http.Header{"X-Idempotency-Key": nil}`:                 1,
		`r.Header.Get("Idempotency-Key")`:                           0,
		`redis.NewClient(&redis.Options{Addr: a})`:                  1,
		`redis.NewClient(&redis.Options{MaxRetries: 0})`:            1,
		`redis.NewClient(&redis.Options{MaxRetries: -1})`:           0,
		`redis.NewClusterClient(&redis.ClusterOptions{Addrs: nil})`: 1,
	} {
		file, err := parser.ParseFile(token.NewFileSet(), "x.go", "package x\nfunc f() {\n"+body+"\n}\n", 0)
		if err != nil {
			t.Fatal(err)
		}
		if found, why := findSilentRetries(file, false); len(found) != want {
			t.Errorf("%s: got %q, want %d findings", body, why, want)
		}
	}
}
