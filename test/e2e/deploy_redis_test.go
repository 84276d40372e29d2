package e2e

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// The user of a node may run every command that the scripts and the code name,
// on whatever branch they do, and no other.
func TestDeploy_RedisUserHasTheRightsOfANode(t *testing.T) {
	t.Parallel()
	conf, err := os.ReadFile(filepath.Join(deploy, "redis.conf"))
	if err != nil {
		t.Fatal(err)
	}
	var has []string
	line := regexp.MustCompile(`(?m)^# user node on .*$`).FindString(string(conf))
	for _, right := range regexp.MustCompile(` \+(\S+)`).FindAllStringSubmatch(line, -1) {
		has = append(has, right[1])
	}
	// What go-redis sends to connect and on a cluster, what runs a script, and the
	// question of redisaudit.
	needs := []string{"hello", "auth", "select", "cluster|slots", "asking", "eval", "evalsha", "info"}
	needs = append(needs, commandsOf(t, "../..")...)
	slices.Sort(has)
	slices.Sort(needs)
	if diff := cmp.Diff(slices.Compact(needs), has); diff != "" {
		t.Errorf("the rights in deploy/redis.conf (-needed +given):\n%s", diff)
	}
}

// commandsOf finds the commands of Redis that scripts and code run.
func commandsOf(t *testing.T, root string) (names []string) {
	t.Helper()
	call := regexp.MustCompile(`redis\.p?call\s*\(([^,)]*)|redisscript\.Command\(([^)]*)\)`)
	err := filepath.WalkDir(root, func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || strings.HasSuffix(name, "_test.go") || !slices.Contains([]string{".lua", ".go"}, filepath.Ext(name)) {
			return err
		}
		text, err := os.ReadFile(name)
		for _, found := range call.FindAllStringSubmatch(string(text), -1) {
			word := found[1] + found[2]
			command := strings.Trim(word, `'"`)
			if len(command) != len(word)-2 {
				t.Errorf("%s: the command in %s is no literal: its right cannot be looked for", name, found[0])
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
