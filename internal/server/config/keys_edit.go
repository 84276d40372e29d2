package config

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"

	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/text/phrase"
	"github.com/notifier/notifier/internal/text/strictyaml"
)

// ReadKeys loads a configuration for its API keys. It needs none of the server's secrets, and ignores errors in other
// settings, because a leaked key must be removable at any time.
func ReadKeys(file string, getenv func(string) string) (*Settings, error) {
	c, problems, err := readSettings(Sources{File: file, Required: true, SkipSecrets: true, reloading: true}, getenv)
	if err != nil {
		return nil, err
	}
	for _, p := range problems {
		if isAPIKeyError(p) || c.unread {
			return nil, errors.New(p.String())
		}
	}
	return c, nil
}

// KeysFileWith returns the content of KeysFileName with one more entry, given as a line of YAML.
func (c *Settings) KeysFileWith(entry string) ([]byte, error) {
	src, err := os.ReadFile(c.KeysFile())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	return strictyaml.AppendItem(src, "api_keys", entry)
}

// KeysFileWithout returns the content of KeysFileName without the named key.
func (c *Settings) KeysFileWithout(name string) ([]byte, error) {
	i := slices.IndexFunc(c.APIKeys, func(k calls.Key) bool { return k.Name == name })
	if i < 0 {
		var names []string
		for _, k := range c.APIKeys {
			names = append(names, k.Name)
		}
		return nil, fmt.Errorf("no API key is named %q; this host has: %s", name, phrase.List(names))
	}
	if len(c.APIKeys) == 1 {
		return nil, fmt.Errorf(`%q is the last API key, and the server needs one: first create another with "notifier keys add"`, name)
	}
	doc, path := c.keyField(i)
	if doc != c.keysFile.doc {
		return nil, fmt.Errorf("%s:%d: this command edits only %s: delete the entry of %q there yourself, and reload the server", doc.File(), doc.Line(path...), KeysFileName, name)
	}
	src, err := os.ReadFile(c.KeysFile())
	if err != nil {
		return nil, err
	}
	if digestContent(src, nil) != c.files[c.KeysFile()].digest {
		return nil, fmt.Errorf("%s changed meanwhile: rerun the command", c.KeysFile())
	}
	return strictyaml.RemoveItem(src, "api_keys", i-(len(c.APIKeys)-c.keysFile.count))
}
