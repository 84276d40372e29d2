// Package programs lists, finds and installs the external programs that the tests need. Tests get a program's path from
// servertest.Program.
package programs

import (
	"os"
	"slices"
	"strings"
)

// dependency is a product whose programs are installed together.
type dependency struct {
	name     string
	programs []string
	// These are its packages for each package manager. dnf accepts a file name, which survives a package's renaming.
	apt, dnf, brew []string
	// download is where to get it on a system without a usable package.
	download string
	// thorough is set if "make test" does not need it.
	thorough bool
}

const (
	redis    = "Redis"
	postgres = "Postgres"
	browser  = "Chromium or Chrome"
)

// PostgresContrib is a program that is installed with Postgres's contrib modules, which some systems package separately.
const PostgresContrib = "oid2name"

func listDependencies() []dependency {
	return []dependency{
		{
			name:     redis,
			programs: []string{"redis-server", "redis-cli"},
			apt:      []string{"redis-server"},
			dnf:      []string{"/usr/bin/redis-server"},
			brew:     []string{"redis"},
			download: "https://redis.io/downloads/",
		},
		{
			name:     postgres,
			programs: []string{"postgres", "initdb", "psql", "pg_dump", "pg_restore", "pg_basebackup", PostgresContrib},
			apt:      []string{"postgresql"},
			dnf:      []string{"postgresql-server", "postgresql-contrib"},
			brew:     []string{"postgresql@17"},
			download: "https://www.postgresql.org/download/",
		},
		{
			name:     "PgBouncer",
			programs: []string{"pgbouncer"},
			apt:      []string{"pgbouncer"},
			dnf:      []string{"pgbouncer"},
			brew:     []string{"pgbouncer"},
			download: "https://www.pgbouncer.org/downloads/",
		},
		{
			name:     "NATS",
			programs: []string{"nats-server"},
			apt:      []string{"nats-server"},
			dnf:      []string{"nats-server"},
			brew:     []string{"nats-server"},
			download: "https://nats.io/download/",
		},
		{
			name:     "Prometheus",
			programs: []string{"prometheus", "promtool"},
			apt:      []string{"prometheus"},
			dnf:      []string{"/usr/bin/promtool"},
			brew:     []string{"prometheus"},
			download: "https://prometheus.io/download/",
		},
		{
			name:     browser,
			programs: []string{"chromium"},
			apt:      []string{"chromium", "chromium-sandbox"}, // users other than root may need the sandbox helper
			dnf:      []string{"chromium"},
			brew:     []string{"google-chrome"},
			download: "https://www.google.com/chrome/",
		},
		{
			name:     "zsh",
			programs: []string{"zsh"},
			apt:      []string{"zsh"},
			dnf:      []string{"zsh"},
			brew:     []string{"zsh"},
			download: "https://www.zsh.org/",
			thorough: true,
		},
		{
			name:     "Node",
			programs: []string{"node"},
			apt:      []string{"nodejs"},
			dnf:      []string{"nodejs"},
			brew:     []string{"node"},
			download: "https://nodejs.org/",
			thorough: true,
		},
	}
}

// findDependency returns the dependency that includes a program.
func findDependency(program string) (dependency, bool) {
	for _, d := range listDependencies() {
		if slices.Contains(d.programs, program) {
			return d, true
		}
	}
	return dependency{}, false
}

// Strict reports whether a missing program is an error, which is the case if the environment variable CI is set.
func Strict() bool {
	return !slices.Contains([]string{"", "0", "false"}, strings.ToLower(os.Getenv("CI")))
}
