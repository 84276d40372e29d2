package ledger

import (
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/corrupt"
)

// EncodeCaps encodes a delivery's caps, or returns "" if there are none. Every
// delivery stores a copy, so it uses space-separated fields, half the size of JSON:
//
//	<name> <key, base64> <slot> <limit> <window> <then>[/<scope>]
//
// Caps that this format cannot represent are encoded as JSON, which older rows also
// use.
func EncodeCaps(caps []notifier.Cap) (string, error) {
	if len(caps) == 0 {
		return "", nil
	}
	b := make([]byte, 0, 256)
	for i := range caps {
		c := &caps[i]
		key, ok := appendHex(make([]byte, 0, 32), c.Key)
		if !ok || c.Key == "" || !isCompactField(c.Name) || !isCompactField(c.Slot) || !isCompactField(string(c.Then)) ||
			strings.Contains(string(c.Then), "/") || c.Scope != "" && !isCompactField(string(c.Scope)) {
			b, err := json.Marshal(caps)
			if err != nil {
				return "", fmt.Errorf("encode caps: %w", err)
			}
			return string(b), nil
		}
		b = base64.RawURLEncoding.AppendEncode(append(append(b, c.Name...), ' '), key)
		b = strconv.AppendInt(append(append(append(b, ' '), c.Slot...), ' '), int64(c.Limit), 10)
		b = append(append(append(append(b, ' '), c.Window.String()...), ' '), c.Then...)
		if c.Scope != notifier.ScopeRecipient {
			b = append(append(b, '/'), c.Scope...)
		}
		b = append(b, ' ')
	}
	return string(b[:len(b)-1]), nil
}

// DecodeCaps is the inverse of EncodeCaps.
func DecodeCaps(s string) (caps []notifier.Cap, err error) {
	if strings.HasPrefix(s, "[") {
		if err := corrupt.DecodeJSON([]byte(s), &caps); err != nil {
			return nil, fmt.Errorf("decode caps: %w", err)
		}
		return caps, nil
	}
	if caps, err = decodeCompactCaps(s); err != nil {
		return nil, corrupt.Wrap(err)
	}
	return caps, nil
}

func decodeCompactCaps(s string) (caps []notifier.Cap, err error) {
	const each = 6
	words := strings.Fields(s)
	if len(words)%each != 0 {
		return nil, fmt.Errorf("decode caps: %q must have %d fields per cap", s, each)
	}
	for ; len(words) > 0; words = words[each:] {
		then, scope, _ := strings.Cut(words[5], "/")
		c := notifier.Cap{Name: words[0], Slot: words[2], Then: notifier.CapRule(then), Scope: notifier.CapScope(scope)}
		key, err := base64.RawURLEncoding.DecodeString(words[1])
		if err != nil {
			return nil, fmt.Errorf("decode the key of cap %q: %w", c.Name, err)
		}
		c.Key = hex.EncodeToString(key)
		if c.Limit, err = strconv.Atoi(words[3]); err != nil {
			return nil, fmt.Errorf("decode the limit of cap %q: %w", c.Name, err)
		}
		if c.Window, err = time.ParseDuration(words[4]); err != nil {
			return nil, fmt.Errorf("decode the window of cap %q: %w", c.Name, err)
		}
		caps = append(caps, c)
	}
	return caps, nil
}

// EachSpent calls yield once for each frequency cap that an attempt counted against, so that lost counters can be
// rebuilt. caps is the output of EncodeCaps. The unit parameter is the attempt's position among the delivery's
// attempts that may have reached the recipient. All but the first count against the retry counters.
func EachSpent(d *notifier.Delivery, caps string, unit int, at time.Time, yield func(Spent) error) error {
	all, err := DecodeCaps(caps)
	if err != nil && !errors.Is(err, corrupt.Err) { // one row must not prevent the rebuild of all counters
		return err
	}
	for _, c := range all {
		s := Spent{Cap: c, Unit: c.Unit(d, unit), Holder: d.ID, SpentAt: at}
		if unit > 1 {
			s.Cap, _ = c.RetryCounter(d.Lane.Channel)
		}
		if c.Then == notifier.CapPause {
			s.Due = d.ScheduledAt()
		}
		if err := yield(s); err != nil {
			return err
		}
	}
	return nil
}

// isCompactField reports whether s can be a field in the compact format without being split or
// mistaken for JSON.
func isCompactField(s string) bool {
	return s != "" && s[0] != '[' && !strings.ContainsFunc(s, unicode.IsSpace)
}
