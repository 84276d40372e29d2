package ledger_test

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

func TestCaps_RoundTrip(t *testing.T) {
	t.Parallel()
	digest := notifier.Child("shop", "u_1", "daily")
	daily := notifier.Cap{Name: "daily", Key: digest, Slot: digest[:8], Limit: 3, Window: 24 * time.Hour, Then: notifier.CapDefer}
	hourly := notifier.Cap{Name: "hourly", Key: notifier.Child("shop", "u_1", "hourly"), Slot: digest[:8], Limit: 1,
		Window: time.Hour + time.Microsecond, Then: notifier.CapSuppress}
	for name, c := range map[string]struct {
		caps  []notifier.Cap
		bytes int // maximum encoded size, or 0 for no limit
	}{
		"none":                    {nil, 0},
		"one":                     {[]notifier.Cap{daily}, 80},
		"two":                     {[]notifier.Cap{daily, hourly}, 170},
		"a key that is no digest": {[]notifier.Cap{{Name: "daily", Key: "u_1", Slot: "s", Limit: 1, Window: time.Second, Then: notifier.CapDefer}}, 0},
		"a digest in upper case":  {[]notifier.Cap{{Name: "daily", Key: "AB", Slot: "s", Limit: 1, Window: time.Second, Then: notifier.CapDefer}}, 0},
		"no slot":                 {[]notifier.Cap{{Name: "daily", Key: digest, Limit: 1, Window: time.Second, Then: notifier.CapDefer}}, 0},
		"a name of two words":     {[]notifier.Cap{hourly, {Name: "a day", Key: digest, Slot: "s", Limit: 1, Window: time.Second, Then: notifier.CapDefer}}, 0},
		"a name like JSON":        {[]notifier.Cap{{Name: "[x]", Key: digest, Slot: "s", Limit: 1, Window: time.Second, Then: notifier.CapDefer}}, 0},
		"no key":                  {[]notifier.Cap{{Name: "daily", Slot: "s", Limit: 1, Window: time.Second, Then: notifier.CapDefer}}, 0},
	} {
		written, err := ledger.EncodeCaps(c.caps)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		got, err := ledger.DecodeCaps(written)
		if diff := cmp.Diff(c.caps, got); diff != "" || err != nil {
			t.Errorf("%s: %v, caps differ (-want +got):\n%s", name, err, diff)
		}
		if c.bytes > 0 && len(written) > c.bytes {
			t.Errorf("%s: got %d bytes, want at most %d: %s", name, len(written), c.bytes, written)
		}
	}
}

// Older ledgers store all caps as JSON.
func TestDecodeCaps_JSON(t *testing.T) {
	t.Parallel()
	got, err := ledger.DecodeCaps(`[{"name":"daily","key":"369d","slot":"adcc","limit":2,"window":10000000000,"then":"suppress"}]`)
	want := []notifier.Cap{{Name: "daily", Key: "369d", Slot: "adcc", Limit: 2, Window: 10 * time.Second, Then: notifier.CapSuppress}}
	if diff := cmp.Diff(want, got); diff != "" || err != nil {
		t.Errorf("%v, caps differ (-want +got):\n%s", err, diff)
	}
}

func TestDecodeCaps_Damaged(t *testing.T) {
	t.Parallel()
	for s, want := range map[string]string{
		"daily":                        "6 fields",
		"daily !! s 1 1s defer":        "key of cap \"daily\"",
		"daily AAAA s one 1s defer":    "limit of cap \"daily\"",
		"daily AAAA s 1 a-day defer":   "window of cap \"daily\"",
		`[{"name":`:                    "decode caps",
		"daily AAAA s 1 1s defer more": "6 fields",
	} {
		if got, err := ledger.DecodeCaps(s); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, %v; want an error with %q", s, got, err, want)
		}
	}
}
