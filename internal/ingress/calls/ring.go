package calls

import (
	"cmp"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/request"
)

// DefaultTenant is every caller's tenant while there are no API keys.
const DefaultTenant = "default"

// Caller is who a request comes from, and what it may do.
type Caller struct {
	// Name is that of the API key; without keys it says so.
	Name   string
	Tenant string
	Scopes []Scope
	// Types are patterns of the message types that it may send and read; none: all.
	Types []string
	// TenantOnly confines ScopeOperate to Tenant. See Key.TenantOnly.
	TenantOnly bool
	// home is the home field of the current call. See WithHome.
	home string
}

// May returns an error unless the caller has the scope. ScopeOperate includes
// ScopeMetrics, except for a caller confined to its tenant: metrics span tenants.
func (c *Caller) May(s Scope) error {
	if slices.Contains(c.Scopes, s) || s == ScopeMetrics && !c.TenantOnly && slices.Contains(c.Scopes, ScopeOperate) {
		return nil
	}
	return &notifier.Error{Code: notifier.CodeForbidden, Field: authorization, Details: map[string]any{"scope": string(s)},
		Message: fmt.Sprintf("this request requires the %s scope; the API key has %s", s, cmp.Or(listed(c.Scopes), "none"))}
}

// MayType returns an error unless the caller may send and read the type.
func (c *Caller) MayType(typ string) error {
	if request.MatchType(c.Types, typ) {
		return nil
	}
	return &notifier.Error{Code: notifier.CodeForbidden, Field: "type", Message: "this API key cannot access this message type; allowed types: " + strings.Join(c.Types, ", ")}
}

// among has an error about an unknown type name those alone that the caller may use.
func (c *Caller) among(err error) error {
	if unknown, ok := errors.AsType[*request.UnknownType](err); ok && len(c.Types) > 0 {
		return unknown.Among(func(typ string) bool { return c.MayType(typ) == nil })
	}
	return err
}

// Ring is who may call. All doors of a process have the same one.
type Ring struct {
	keys atomic.Pointer[keyring]
}

// NewRing returns a ring of keys. Without any, only loopback is served.
func NewRing(keys []Key) *Ring {
	r := &Ring{}
	r.keys.Store(newKeyring(keys, len(keys) == 0))
	return r
}

// Replace replaces all API keys. A ring that has ever had a key keeps requiring one,
// so removing the last key rejects every caller.
func (r *Ring) Replace(keys []Key) {
	if len(keys) == 0 && r.keys.Load().open {
		return
	}
	r.keys.Store(newKeyring(keys, false))
}

// RejectsAll reports whether the last API key has been removed.
func (r *Ring) RejectsAll() bool {
	ring := r.keys.Load()
	return !ring.open && len(ring.keys) == 0
}

// lock is a key ready for comparing.
type lock struct {
	hash   [sha256.Size]byte
	caller Caller
}

// keyring is never changed once it is in use.
type keyring struct {
	// open is true if the ring has never had a key. Loopback callers then need none.
	open  bool
	keys  []Key
	locks []lock
	// everybody is who calls where there are no keys.
	everybody Caller
}

// newKeyring makes no locks of keys whose hash cannot be read: they open nothing.
func newKeyring(keys []Key, open bool) *keyring {
	ring := &keyring{open: open, keys: keys, everybody: Caller{Name: "loopback", Tenant: DefaultTenant, Scopes: []Scope{ScopeSend, ScopeRead, ScopeOperate, ScopeEvents}}}
	for _, k := range keys {
		b, err := hex.DecodeString(k.SHA256)
		if err != nil || len(b) != sha256.Size {
			continue
		}
		ring.locks = append(ring.locks, lock{[sha256.Size]byte(b), Caller{Name: k.Name, Tenant: k.Tenant, Scopes: k.Scopes, Types: k.Types, TenantOnly: k.TenantOnly}})
	}
	return ring
}

// Authenticate identifies the caller from the Authorization and Host headers. If the
// ring has never had a key, loopback callers have every scope as DefaultTenant.
func (r *Ring) Authenticate(authorizations []string, host string) (*Caller, error) {
	ring := r.keys.Load()
	if ring.open {
		if err := ring.checkHost(host); err != nil {
			return nil, err
		}
		return &ring.everybody, nil
	}
	if len(authorizations) != 1 {
		return nil, unauthenticated("send exactly one header of the form Authorization: Bearer <API key>")
	}
	scheme, token, _ := strings.Cut(authorizations[0], " ")
	token = strings.TrimLeft(token, " ")
	if !strings.EqualFold(scheme, "Bearer") || token == "" {
		return nil, unauthenticated("send exactly one header of the form Authorization: Bearer <API key>")
	}
	// Every lock is tried, and each comparison takes the same time, so that
	// the time tells nothing about which hash was near.
	sum := sha256.Sum256([]byte(token))
	var found *Caller
	for i := range ring.locks {
		if subtle.ConstantTimeCompare(sum[:], ring.locks[i].hash[:]) == 1 {
			found = &ring.locks[i].caller
		}
	}
	if found == nil {
		return nil, unauthenticated("invalid API key")
	}
	return found, nil
}

// Holder returns who has a key, of which only match can tell that it is the one, by its
// hash; nil: there is no such key any more. All keys are tried.
func (r *Ring) Holder(match func(sum [sha256.Size]byte) bool) (found *Caller) {
	ring := r.keys.Load()
	for i := range ring.locks {
		if match(ring.locks[i].hash) {
			found = &ring.locks[i].caller
		}
	}
	return found
}

func unauthenticated(message string) error {
	return &notifier.Error{Code: notifier.CodeUnauthenticated, Field: authorization, Message: message}
}

// authorization is the header that says who calls (RFC 6750).
const authorization = "Authorization"

// CheckHost refuses a foreign name of this server while there are no keys. A page
// in a browser can be made to reach 127.0.0.1 under a name of its own (DNS
// rebinding); the name that it called gives it away.
func (r *Ring) CheckHost(host string) error { return r.keys.Load().checkHost(host) }

func (k *keyring) checkHost(host string) error {
	if !k.open || loopback(host) {
		return nil
	}
	return &notifier.Error{Code: notifier.CodeForbidden, Field: "Host",
		Message: "a server without API keys accepts only loopback host names: use localhost or 127.0.0.1, or configure api_keys"}
}

// loopback reports whether a name with or without a port is this machine's.
func loopback(host string) bool {
	name := host
	if n, _, err := net.SplitHostPort(host); err == nil {
		name = n
	} else {
		name = strings.TrimSuffix(strings.TrimPrefix(name, "["), "]")
	}
	if strings.EqualFold(name, "localhost") {
		return true
	}
	ip, err := netip.ParseAddr(name)
	return err == nil && ip.Unmap().IsLoopback()
}

// checkTenant refuses a tenant that no caller has, so that a slip of the pen does
// not pause nothing.
func (r *Ring) checkTenant(tenant string) error {
	ring := r.keys.Load()
	var tenants []string
	for i := range ring.keys {
		tenants = append(tenants, ring.keys[i].Tenant)
	}
	if ring.open {
		tenants = []string{DefaultTenant}
	}
	if tenant == "" || slices.Contains(tenants, tenant) {
		return nil
	}
	slices.Sort(tenants)
	return invalid("tenant", fmt.Sprintf("unknown tenant %q; known tenants: %s", tenant, strings.Join(slices.Compact(tenants), ", ")))
}
