package config

import (
	"errors"
	"path/filepath"
	"reflect"
	"slices"
)

// ReadLedger returns settings of which only Ledger and LedgerFile are valid. Unlike [Read], it
// resolves no other reference, so it works without the server's secrets. An unknown setting is still an error, because it
// could be a misspelled "ledger".
//
// If optional is true and the ledger's URL is in a missing file or variable, Ledger is empty.
func ReadLedger(from Sources, optional bool, getenv func(string) string) (*Settings, error) {
	c, problems, err := decodeSettings(from)
	if err != nil {
		return nil, err
	}
	e := &expander{doc: c.doc, dir: filepath.Dir(from.File), getenv: getenv, files: c.files, skipSecrets: optional}
	c.Ledger = e.expandString(c.Ledger, at("ledger"))
	c.LedgerFile = e.resolveLedgerFile(c.Ledger)
	k := &checker{Settings: c}
	if optional && len(e.unavailable) > 0 && c.LedgerFile == "" {
		c.Ledger = ""
	} else {
		k.checkLedger()
	}
	for _, p := range slices.Concat(problems, e.problems, k.problems) {
		if !p.Warning {
			p.Message = redactSecrets(e.secrets, p.Message)
			return nil, errors.New(p.String())
		}
	}
	return c, nil
}

// ReadRetention completes the result of ReadLedger for a Postgres ledger with the retention periods.
func (c *Settings) ReadRetention(getenv func(string) string) error {
	e := &expander{doc: c.doc, dir: filepath.Dir(c.Source), getenv: getenv, files: c.files}
	e.expandAll(reflect.ValueOf(&c.Retention).Elem(), at("retention"))
	k := &checker{Settings: c}
	k.checkRetention(true)
	if problems := append(e.problems, k.problems...); len(problems) > 0 {
		return errors.New(problems[0].String())
	}
	return nil
}
