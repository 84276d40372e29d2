package manual

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier/internal/testkit/e2e"
)

// The Redis ACL for nodes allows exactly the commands that the Go code and Lua scripts use.
func TestDeploy_RedisACLMatchesCommands(t *testing.T) {
	t.Parallel()
	conf, err := os.ReadFile(filepath.Join(e2e.DeployDir, "redis.conf"))
	if err != nil {
		t.Fatal(err)
	}
	var has []string
	line := regexp.MustCompile(`(?m)^# user node on .*$`).FindString(string(conf))
	for _, right := range regexp.MustCompile(` \+(\S+)`).FindAllStringSubmatch(line, -1) {
		has = append(has, right[1])
	}
	// findRedisCommands misses the commands that go-redis sends to connect and run scripts, and redisaudit's INFO.
	needs := []string{"hello", "auth", "select", "cluster|slots", "asking", "eval", "evalsha", "info"}
	needs = append(needs, findRedisCommands(t, "../..")...)
	slices.Sort(has)
	slices.Sort(needs)
	if diff := cmp.Diff(slices.Compact(needs), has); diff != "" {
		t.Errorf("the permissions in deploy/redis.conf (-needed +given):\n%s", diff)
	}
}

// findRedisCommands returns the Redis commands in the Go and Lua files under root.
func findRedisCommands(t *testing.T, root string) (names []string) {
	t.Helper()
	// Some scripts keep redis.call in the local variable call.
	call := regexp.MustCompile(`\bcall\(('[A-Z]+')|redis\.p?call\s*\(([^,)]*)|redisscript\.Command\(([^)]*)\)`)
	err := filepath.WalkDir(root, func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || strings.HasSuffix(name, "_test.go") || !slices.Contains([]string{".lua", ".go"}, filepath.Ext(name)) {
			return err
		}
		text, err := os.ReadFile(name)
		for _, found := range call.FindAllStringSubmatch(string(text), -1) {
			word := found[1] + found[2] + found[3]
			command := strings.Trim(word, `'"`)
			if len(command) != len(word)-2 {
				t.Errorf("%s: the command in %s must be a literal, so that its permission can be checked", name, found[0])
			}
			names = append(names, strings.ToLower(command))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return names
}
