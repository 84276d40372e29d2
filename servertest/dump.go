package servertest

import (
	"fmt"
	"os/exec"
)

// Dump returns the plain-text output of pg_dump for the database at a URL.
func (p *Postgres) Dump(database string) ([]byte, error) {
	binary, err := findProgram("pg_dump")
	if err != nil {
		return nil, reportError(p.tb, err)
	}
	out, err := combinedOutput(exec.Command(binary, "--dbname", database))
	if err != nil {
		return nil, reportError(p.tb, fmt.Errorf("dump Postgres: %w\n%s", err, out))
	}
	return []byte(out), nil
}
