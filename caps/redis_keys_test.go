package caps

import (
	"crypto/rand"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/notifier/notifier/internal/testkit/servertest"
	"github.com/notifier/notifier/redisscript"
)

// keyInspector is a store whose Redis keys a test can inspect.
type keyInspector struct {
	*testing.T
	*Redis
	client redis.UniversalClient
}

func newKeyInspector(t *testing.T, url string) *keyInspector {
	t.Helper()
	client, err := redisscript.Open(url)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = client.Close() })
	return &keyInspector{t, NewRedis(redisscript.NewRunner(client).Patient(time.Minute), rand.Text()), client}
}

// mustSpend spends a unit and returns the server's time of the spend.
func (in *keyInspector) mustSpend(unit, holder string, on ...Cap) time.Time {
	in.Helper()
	d, at, err := in.spend(in.Context(), unit, holder, on)
	if err != nil || !d.Granted {
		in.Fatalf("spend: got %+v, %v, want it granted", d, err)
	}
	return time.UnixMicro(at)
}

func (in *keyInspector) mustFill(c Cap, unit string, at time.Time) {
	in.Helper()
	if err := in.Fill(in.Context(), c, unit, "h", at); err != nil {
		in.Fatal(err)
	}
}

// wantExpiry checks that the cap's key expires at want, rounded up to a millisecond.
func (in *keyInspector) wantExpiry(c Cap, want time.Time) {
	in.Helper()
	got, err := in.client.PExpireTime(in.Context(), in.counterKeys([]Cap{c})[0]).Result()
	if err != nil {
		in.Fatal(err)
	}
	if late := got - time.Duration(want.UnixNano()); late < 0 || late >= time.Millisecond {
		in.Fatalf("the key expires %v after %v, want it up to 1ms after", late, want)
	}
}

// wantMembers checks the size of the cap's sorted set. The set has one member that stores the window's length, plus
// two for each send to a single destination. A missing key has none.
func (in *keyInspector) wantMembers(c Cap, want int64) {
	in.Helper()
	if got := in.countMembers(c); got != want {
		in.Fatalf("got %d members, want %d", got, want)
	}
}

func (in *keyInspector) countMembers(c Cap) int64 {
	in.Helper()
	n, err := in.client.ZCard(in.Context(), in.counterKeys([]Cap{c})[0]).Result()
	if err != nil {
		in.Fatal(err)
	}
	return n
}

// hasPassed reports whether the server's clock has reached at. On a busy machine, a short window can end
// before the test inspects it.
func (in *keyInspector) hasPassed(at time.Time) bool {
	in.Helper()
	now, err := in.client.Time(in.Context()).Result()
	if err != nil {
		in.Fatal(err)
	}
	return !now.Before(at)
}

// A counter's key expires when its last send leaves the longest window used with the counter, in whatever order Spend
// and Fill are called.
func TestRedis_KeysExpire(t *testing.T) {
	t.Parallel()
	in := newKeyInspector(t, servertest.SharedRedis(t).URL())
	fresh := 0
	scope := func() (short, long Cap) {
		fresh++
		short = Cap{Name: "short", Key: strconv.Itoa(fresh), Limit: 9, Window: time.Minute}
		long = short
		long.Window = time.Hour
		return short, long
	}
	short, long := scope()
	in.wantExpiry(short, in.mustSpend("u1", "h", short).Add(time.Minute))
	in.wantExpiry(short, in.mustSpend("u2", "h", long).Add(time.Hour))
	in.wantExpiry(short, in.mustSpend("u3", "h", short).Add(time.Hour)) // the key must last as long as u2 counts

	ago := time.Now().Truncate(time.Microsecond).Add(-40 * time.Second)
	short, long = scope()
	in.mustFill(short, "u1", ago)
	in.wantExpiry(short, ago.Add(time.Minute))
	in.mustFill(short, "u2", ago.Add(10*time.Second))
	in.mustFill(short, "u3", ago)
	in.wantExpiry(short, ago.Add(70*time.Second)) // u2 is the last
	in.mustFill(long, "u4", ago.Add(-time.Minute))
	if left := in.client.PTTL(t.Context(), in.counterKeys([]Cap{short})[0]).Val(); left < 59*time.Minute {
		t.Errorf("%v are left, though units count for an hour now", left)
	}
	at := in.mustSpend("u5", "h", short)
	in.mustFill(short, "u6", ago)
	in.wantExpiry(short, at.Add(time.Hour))
}

// A counter stores only the sends that are still inside the window.
func TestRedis_StoresOnlyLiveUnits(t *testing.T) {
	t.Parallel()
	in := newKeyInspector(t, servertest.SharedRedis(t).URL())
	c := Cap{Name: "c", Key: "k", Limit: 9, Window: time.Hour}
	refund := func(unit, holder string) {
		t.Helper()
		if err := in.Refund(t.Context(), unit, holder, []Cap{c}); err != nil {
			t.Fatal(err)
		}
	}
	in.mustFill(c, "u1", time.Now().Add(-c.Window)) // too old
	in.wantMembers(c, 0)
	in.mustSpend("u2", "h", c)
	in.mustSpend("u2", "h2", c)
	in.mustSpend("u3", "h", c)
	in.wantMembers(c, 6)
	in.mustFill(c, "u1", time.Now().Add(-c.Window))
	in.wantMembers(c, 6)
	refund("u2", "h")
	in.wantMembers(c, 5)
	refund("u2", "h2")
	in.wantMembers(c, 3)
	refund("u3", "h")
	in.wantMembers(c, 0)
}

// Each Spend removes the counter's expired sends.
func TestRedis_BusyCounterDropsExpiredUnits(t *testing.T) {
	t.Parallel()
	in := newKeyInspector(t, servertest.SharedRedis(t).URL())
	c := Cap{Name: "c", Key: "k", Limit: 500, Window: 50 * time.Millisecond}
	var times []time.Time
	for i := range 400 {
		now := in.mustSpend(strconv.Itoa(i), "h", c)
		times = append(times, now)
		gone, _ := slices.BinarySearchFunc(times, now.Add(-c.Window).Add(time.Microsecond), time.Time.Compare)
		if n := in.countMembers(c); n != int64(1+2*(len(times)-gone)) && !in.hasPassed(now.Add(c.Window)) {
			t.Fatalf("got %d members, want %d", n, 1+2*(len(times)-gone))
		}
	}
	if d := times[len(times)-1].Sub(times[0]); d < 2*c.Window {
		// The loop was too fast for any unit to expire, so wait and check again.
		<-time.After(c.Window)
		now := in.mustSpend("last", "h", c)
		if n := in.countMembers(c); n != 3 && !in.hasPassed(now.Add(c.Window)) {
			t.Fatalf("got %d members, want 3", n)
		}
	}
}

// The prefix and the slot select the cluster node, and braces in them cannot break the hash tag.
func TestRedis_Keys(t *testing.T) {
	t.Parallel()
	on := []Cap{{Key: "a", Slot: "s}{"}, {Key: "b", Slot: "s}{"}}
	for _, prefix := range []string{"", "id", "{id}", "a}b{c", "}"} {
		keys := NewRedis(nil, prefix).counterKeys(on)
		tag, rest, ok := strings.Cut(keys[0], "}")
		if !ok || tag[0] != '{' || strings.ContainsAny(tag[1:]+rest, "{}") || !strings.HasPrefix(keys[1], tag+"}") || keys[0] == keys[1] {
			t.Errorf("%q: got the keys %q", prefix, keys)
		}
	}
	other := NewRedis(nil, "id").counterKeys([]Cap{{Key: "a", Slot: "another"}})
	if same := NewRedis(nil, "id").counterKeys(on)[0]; other[0] == same {
		t.Errorf("two slots give one key, %q", same)
	}
}
