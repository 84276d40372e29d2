package servertest

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
)

// aclPrefix starts the commented-out line of deploy/redis.conf that holds a node's ACL rules.
const aclPrefix = "# user node on >CHANGE-ME "

// AsNode creates the ACL user "node" with the rules in the redis.conf file at conf, and returns
// that user's URL. The rules are in a comment there, because their password is a placeholder.
func (r *Redis) AsNode(tb testing.TB, conf string) string {
	tb.Helper()
	return strings.Replace(r.URL(), "redis://", "redis://"+addNodeUser(tb, conf, r)+"@", 1)
}

// AsNode is like Redis.AsNode, for every server of the cluster.
func (c *Cluster) AsNode(tb testing.TB, conf string) string {
	tb.Helper()
	return strings.Replace(c.URL(), "redis+cluster://", "redis+cluster://"+addNodeUser(tb, conf, c.nodes...)+"@", 1)
}

// addNodeUser creates the ACL user and returns "user:password".
func addNodeUser(tb testing.TB, conf string, servers ...*Redis) string {
	tb.Helper()
	const name, password = "node", "no-secret"
	rules, err := readACLRules(conf)
	if err != nil {
		tb.Fatal(err)
	}
	words := []any{"acl", "setuser", name, "reset", "on", ">" + password}
	for _, rule := range rules {
		words = append(words, rule)
	}
	for _, r := range servers {
		if err := r.Client().Do(tb.Context(), words...).Err(); err != nil {
			tb.Fatalf("make the user %s: %v", name, err)
		}
	}
	return name + ":" + password
}

func readACLRules(conf string) ([]string, error) {
	text, err := os.ReadFile(conf)
	if err != nil {
		return nil, err
	}
	for line := range strings.Lines(string(text)) {
		if rules, ok := strings.CutPrefix(line, aclPrefix); ok {
			return strings.Fields(rules), nil
		}
	}
	return nil, fmt.Errorf("%s: %w", conf, errors.New("no line begins with "+aclPrefix))
}
