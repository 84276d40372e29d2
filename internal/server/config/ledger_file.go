package config

import (
	"errors"
	"path/filepath"
	"slices"
)

// ReadLedgerFile returns the path of the configured SQLite ledger, or "" if the ledger is in Postgres. Unlike [Read], it
// resolves only the references in the ledger setting, so it works without the server's secrets. An unknown setting is
// still an error, because it could be a misspelled "ledger".
func ReadLedgerFile(file string, required bool, getenv func(string) string) (string, error) {
	c, problems, err := decodeSettings(Sources{File: file, Required: required})
	if err != nil {
		return "", err
	}
	e := &expander{doc: c.doc, dir: filepath.Dir(file), getenv: getenv, files: c.files}
	c.Ledger = e.expandString(c.Ledger, at("ledger"))
	c.LedgerFile = e.resolveLedgerFile(c.Ledger)
	k := &checker{Settings: c}
	k.checkLedger()
	for _, p := range slices.Concat(problems, e.problems, k.problems) {
		if !p.Warning {
			p.Message = redactSecrets(e.secrets, p.Message)
			return "", errors.New(p.String())
		}
	}
	return c.LedgerFile, nil
}
