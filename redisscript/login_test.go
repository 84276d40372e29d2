package redisscript

import (
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier/internal/testkit/servertest"
)

func TestLogin_Set(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]func(*testing.T) (url string, primaries []*servertest.Redis){
		"single": func(t *testing.T) (string, []*servertest.Redis) {
			r := servertest.NewRedis(t)
			return r.URL(), []*servertest.Redis{r}
		},
		"sentinel": func(t *testing.T) (string, []*servertest.Redis) {
			s := servertest.NewRedisSentinel(t)
			return s.URL(), []*servertest.Redis{s.Primary()}
		},
		"cluster": func(t *testing.T) (string, []*servertest.Redis) {
			c := servertest.NewRedisCluster(t)
			return c.URL(), c.Nodes()
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			url, primaries := start(t)
			urlOf := func(user string) string { return strings.Replace(url, "://", "://"+user+":hunter-"+user+"@", 1) }
			addUser := func(r *servertest.Redis, user string) {
				mustRunCommand(t, r, "acl", "setuser", user, "on", ">hunter-"+user, "resetkeys", "~{ledger*", "~?", "+@all", "-ping")
			}
			for _, r := range primaries {
				addUser(r, "first")
			}
			client, login, err := OpenWithLogin(urlOf("first"))
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()
			login.KeyPrefix = "ledger"
			runner := NewRunner(client).Patient(time.Minute)
			runEverywhere := func() {
				for _, key := range []string{"a", "b", "c"} { // one for each primary of the cluster
					mustRun(t, runner, key, "word")
				}
			}

			for _, r := range primaries {
				err := login.Set(t.Context(), urlOf("second"))
				if err == nil || strings.Contains(err.Error(), "hunter") {
					t.Fatalf("while a primary lacks the user: got %v, want an error without the password", err)
				}
				mustRunCommand(t, r, "client", "kill", "user", "first")
				runEverywhere()
				addUser(r, "second")
			}
			for _, r := range primaries {
				for _, rule := range []string{"resetkeys", "-set"} {
					mustRunCommand(t, r, "acl", "setuser", "second", rule)
					if err := login.Set(t.Context(), urlOf("second")); err == nil {
						t.Fatalf("got no error with the ACL rule %s on one primary", rule)
					}
					addUser(r, "second")
				}
			}
			for _, maxMemory := range []string{"1", "0"} { // full, and then unlimited
				mustRunCommand(t, primaries[0], "config", "set", "maxmemory", maxMemory)
				if err := login.Set(t.Context(), urlOf("second")); err != nil {
					t.Fatalf("with maxmemory %s: %v", maxMemory, err)
				}
			}
			for _, r := range primaries {
				mustRunCommand(t, r, "acl", "deluser", "first")
			}
			runEverywhere()
		})
	}
}
