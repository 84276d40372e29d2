package servertest

import (
	"bytes"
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

// LoadDump runs the result of Dump in the empty database at a URL.
func (p *Postgres) LoadDump(database string, dump []byte) error {
	binary, err := findProgram("psql")
	if err != nil {
		return reportError(p.tb, err)
	}
	cmd := exec.Command(binary, "--no-psqlrc", "--quiet", "--set", "ON_ERROR_STOP=1", "--dbname", database)
	cmd.Stdin = bytes.NewReader(dump)
	if out, err := combinedOutput(cmd); err != nil {
		return reportError(p.tb, fmt.Errorf("load a dump: %w\n%s", err, out))
	}
	return nil
}
