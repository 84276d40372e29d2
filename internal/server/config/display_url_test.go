package config

import "testing"

func TestPlace_ShowsNoPassword(t *testing.T) {
	t.Parallel()
	for url, want := range map[string]string{
		"postgres://127.0.0.1:1/notifier?user=node&password=p@ssw0rd-tail":   "postgres://127.0.0.1:1/notifier",
		"postgres://node:p@ss@db/notifier?sslmode=disable":                   "postgres://db/notifier",
		"redis+sentinel://:secret@s1,s2/primary?sentinel_password=p@ss?w@rd": "redis+sentinel://s1,s2/primary",
		"postgres://node:p?ss/w#rd@db/notifier":                              "postgres://db/notifier",
		"redis://:p/ss":                                                      "redis://…",
		"redis://localhost:6379/0":                                           "redis://localhost:6379/0",
	} {
		if got := Place(url); got != want {
			t.Errorf("%s: got %s, want %s", url, got, want)
		}
	}
}
