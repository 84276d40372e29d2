package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/notifier/notifier/internal/cli/draft"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/server/config"
)

// keysEdit is a change of api_keys.yaml. Concurrent ones take turns.
type keysEdit struct {
	cfg  *config.Settings
	file *draft.File
	// path is the file itself, if api_keys.yaml is a link.
	path string
}

// beginKeysEdit reads the API keys once no other command edits them. byHand describes the edit for a user who must make it.
// The caller must discard the file.
func beginKeysEdit(ctx context.Context, p *process, configFile, byHand string) (*keysEdit, error) {
	cfg, err := config.ReadKeys(configFile, p.getenv)
	if err != nil {
		return nil, err
	}
	e := &keysEdit{path: cfg.KeysFile()}
	if target, err := filepath.EvalSymlinks(e.path); err == nil {
		e.path = target
	}
	if e.file, err = draft.Begin(ctx, e.path); err == nil {
		if err = e.keepAccess(); err != nil {
			e.file.Discard()
		}
	}
	if err != nil {
		return nil, fmt.Errorf("cannot change %s (%w): run the command as a user who can, or %s", cfg.KeysFile(), err, byHand)
	}
	if e.cfg, err = config.ReadKeys(configFile, p.getenv); err != nil {
		e.file.Discard()
		return nil, err
	}
	return e, nil
}

// keepAccess fails if the file is read-only. A new file is readable by all, because it holds only hashes, and the server
// may run as another user.
func (e *keysEdit) keepAccess() error {
	current, err := os.OpenFile(e.path, os.O_WRONLY, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return e.file.Chmod(0o644)
	}
	if err != nil {
		return err
	}
	defer current.Close()
	info, err := current.Stat()
	if err != nil {
		return err
	}
	return e.file.KeepAccess(info)
}

func (e *keysEdit) write(content []byte) error {
	_, err := e.file.Write(content)
	return errors.Join(err, e.file.Sync())
}

// commit replaces the file, and prints what follows from that.
func (e *keysEdit) commit(p *process, did string) error {
	if err := e.file.Commit(e.path); err != nil {
		return err
	}
	fmt.Fprintf(p.stderr, "%s %s; a server on this host applies that within seconds\n", did, e.cfg.KeysFile())
	if e.cfg.LedgerFile == "" {
		fmt.Fprintf(p.stderr, "other nodes have their own %s: copy this one to each\n", config.KeysFileName)
	}
	return nil
}

// addKey stores the entry of a new API key. Standard output gets only the key, so that a script can capture it.
func addKey(ctx context.Context, p *process, configFile string, flags *keyFlags) error {
	e, err := beginKeysEdit(ctx, p, configFile, `run "notifier keys new" and add its entry where the file comes from`)
	if err != nil {
		return err
	}
	defer e.file.Discard()
	key, err := flags.generate(p, e.cfg)
	if err != nil {
		return err
	}
	content, err := e.cfg.KeysFileWith(key.Line)
	if err != nil {
		return err
	}
	if err := e.write(content); err != nil {
		return err
	}
	// Print first, so that no entry is stored whose key nobody has.
	if flags.asJSON {
		err = printJSON(p.stdout, key)
	} else {
		_, err = fmt.Fprintln(p.stdout, key.Key)
	}
	if err != nil {
		return fmt.Errorf("the API key was not added, because it could not be printed: %w", err)
	}
	fmt.Fprintln(p.stderr, "Store this API key securely. It will not be shown again.")
	if len(e.cfg.APIKeys) == 0 {
		fmt.Fprintln(p.stderr, "This is the first API key, so all callers now need one.")
	}
	return e.commit(p, fmt.Sprintf("added the API key %q to", key.APIKey.Name))
}

func removeKey(ctx context.Context, p *process, configFile, name string) error {
	e, err := beginKeysEdit(ctx, p, configFile, fmt.Sprintf("delete the entry of %q where the file comes from", name))
	if err != nil {
		return err
	}
	defer e.file.Discard()
	content, err := e.cfg.KeysFileWithout(name)
	if err != nil {
		return err
	}
	if err := e.write(content); err != nil {
		return err
	}
	others := slices.DeleteFunc(slices.Clone(e.cfg.APIKeys), func(k calls.Key) bool { return k.Name == name })
	if slices.ContainsFunc(e.cfg.APIKeys, calls.Key.CanEndAnyPause) && !slices.ContainsFunc(others, calls.Key.CanEndAnyPause) {
		fmt.Fprintln(p.stderr, "warning: no other API key can end a pause of all tenants, as after a restore; add an operate key for the tenant default")
	}
	return e.commit(p, fmt.Sprintf("removed the API key %q from", name))
}
