package webhook

import (
	"bytes"
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/notifier/notifier/channels"
)

const (
	defaultSecret = "default"
	// groupSuffix ends the name of a list of root secrets.
	groupSuffix = "/*"
	// secretPrefix starts a secret's value, and at least minSecretLength characters follow it.
	secretPrefix    = "whsec_"
	minSecretLength = 32
)

// keyring holds an account's decoded secrets. Roots are stored separately, so that no name can select one for signing.
type keyring struct {
	listed map[string][][]byte // by name
	roots  map[string][][]byte // by group, without groupSuffix
}

// parseSecrets decodes Secrets.
func (c Config) parseSecrets() (keyring, []*channels.FieldError) {
	k := keyring{listed: map[string][][]byte{}, roots: map[string][][]byte{}}
	var wrong []*channels.FieldError
	if len(c.Secrets[defaultSecret]) == 0 {
		wrong = append(wrong, channels.FieldErrorf("secrets.default", "is required: a list of whsec_… secrets for addresses that do not specify one"))
	}
	for _, name := range slices.Sorted(maps.Keys(c.Secrets)) {
		if len(c.Secrets[name]) == 0 && name != defaultSecret {
			wrong = append(wrong, channels.FieldErrorf("secrets."+name, "must contain at least one secret"))
		}
		group, isGroup := strings.CutSuffix(name, groupSuffix)
		for i, secret := range c.Secrets[name] {
			switch key, err := channels.WebhookKey(secret); {
			case err != nil:
				wrong = append(wrong, channels.FieldErrorf(fmt.Sprintf("secrets.%s[%d]", name, i), "%v", err))
			case isGroup:
				k.roots[group] = append(k.roots[group], key)
			default:
				k.listed[name] = append(k.listed[name], key)
			}
		}
	}
	for _, group := range slices.Sorted(maps.Keys(k.roots)) {
		if slices.ContainsFunc(k.roots[group], k.isListedKey) {
			wrong = append(wrong, channels.FieldErrorf("secrets."+group+groupSuffix,
				"a root is also listed as a signing secret, whose receivers could derive every secret of the group: generate a separate root"))
		}
	}
	return k, wrong
}

func (k keyring) isListedKey(key []byte) bool {
	for _, keys := range k.listed {
		if slices.ContainsFunc(keys, func(listed []byte) bool { return bytes.Equal(listed, key) }) {
			return true
		}
	}
	return false
}

// signingKeys returns the keys that an address's secret field selects. The field holds one name, or two during a
// rotation. Errors never quote text that could be a secret's value.
func (k keyring) signingKeys(tenant, field string) ([][]byte, error) {
	if keys := k.listedKeys(field); keys != nil { // a listed name can contain spaces
		return keys, nil
	}
	if strings.Contains(field, secretPrefix) {
		return nil, errors.New("must be a secret's name, not its value")
	}
	names := strings.Split(field, " ")
	if len(names) > 2 || slices.Contains(names, "") {
		return nil, errors.New("must be one secret's name, or two names separated by a space")
	}
	var all [][]byte
	for _, name := range names {
		keys, err := k.keysNamed(tenant, name)
		if err != nil {
			return nil, err
		}
		all = append(all, keys...)
	}
	return all, nil
}

// listedKeys returns the keys that are configured under name, or nil.
func (k keyring) listedKeys(name string) [][]byte { return k.listed[cmp.Or(name, defaultSecret)] }

func (k keyring) keysNamed(tenant, name string) ([][]byte, error) {
	if keys := k.listedKeys(name); keys != nil {
		return keys, nil
	}
	// An application that forgot the ID would give all of its customers the same secret.
	if strings.HasSuffix(name, groupSuffix) || strings.HasSuffix(name, "/") {
		return nil, errors.New("a group's name needs an ID after the slash")
	}
	var keys [][]byte
	for _, root := range k.rootsOf(name) {
		keys = append(keys, deriveKey(root, tenant, name))
	}
	switch {
	case keys != nil:
		return keys, nil
	case len(name) >= minSecretLength: // libraries also accept a secret without its prefix
		return nil, errors.New("the account has no secret with this name")
	}
	return nil, fmt.Errorf("the account has no secret %q", name)
}

// rootsOf returns the roots of the innermost group that contains name, or nil.
func (k keyring) rootsOf(name string) [][]byte {
	for end := strings.LastIndexByte(name, '/'); end >= 0; end = strings.LastIndexByte(name[:end], '/') {
		if roots := k.roots[name[:end]]; roots != nil {
			return roots
		}
	}
	return nil
}

// deriveKey must never change, because applications compute the same key and their customers store it. A name has no
// line break, so two tenants never get the same key.
func deriveKey(root []byte, tenant, name string) []byte {
	mac := hmac.New(sha256.New, root)
	mac.Write([]byte(tenant + "\n" + name))
	return mac.Sum(nil)
}
