package calls

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"strings"
	"time"
)

// KeyUse is an API key of this node, and the hour of its last use on any node.
type KeyUse struct {
	Name     string    `json:"name"`
	Tenant   string    `json:"tenant"`
	LastUsed time.Time `json:"last_used_at,omitzero"`
}

// Digest identifies the key in the ledger. It differs from SHA256, which helps to sign the dashboard's sessions.
func (k Key) Digest() string {
	sum := sha256.Sum256([]byte(strings.ToLower(k.SHA256)))
	return hex.EncodeToString(sum[:16])
}

// TakeUsed returns the digests of the keys that have authenticated a caller since the last call.
func (r *Keyring) TakeUsed() (digests []string) {
	for _, use := range r.keys.Load().uses {
		if use.used.Swap(false) {
			digests = append(digests, use.digest)
		}
	}
	return digests
}

// KeyUses lists the API keys of all tenants.
func (svc *Service) KeyUses(ctx context.Context) ([]KeyUse, error) {
	lastUsed, err := svc.ReadKeyUses(ctx)
	if err != nil {
		return nil, err
	}
	var all []KeyUse
	for _, k := range svc.Ring.keys.Load().keys {
		all = append(all, KeyUse{Name: k.Name, Tenant: k.Tenant, LastUsed: lastUsed[k.Digest()]})
	}
	return all, nil
}
