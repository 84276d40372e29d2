package caps_test

import (
	"errors"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/notifier/notifier/caps"
	"github.com/notifier/notifier/internal/testkit/servertest"
	"github.com/notifier/notifier/redisscript"
)

// A full Redis cannot count, but still denies, even among concurrent calls that fail.
func TestRedis_FullServerStillDenies(t *testing.T) {
	t.Parallel()
	server := servertest.NewRedis(t)
	client, err := redisscript.Open(server.URL())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	store := caps.NewRedis(redisscript.NewRunner(client).Patient(time.Minute), "ledger")
	spend := func(recipient string, n int) (caps.Decision, error) {
		return store.Spend(t.Context(), strconv.Itoa(n), "phone", []caps.Cap{{Name: "one", Key: recipient, Limit: 1, Window: time.Hour}})
	}
	if _, err := spend("ann", 0); err != nil {
		t.Fatal(err)
	}
	if err := server.Client().ConfigSet(t.Context(), "maxmemory", "1").Err(); err != nil {
		t.Fatal(err)
	}
	var calls sync.WaitGroup
	for n := 1; n <= 20; n++ {
		calls.Go(func() {
			if _, err := spend("bob", n); !errors.Is(err, redisscript.ErrUnreachable) {
				t.Errorf("a new counter: got %v, want ErrUnreachable", err)
			}
			if got, err := spend("ann", n); err != nil || got.Granted {
				t.Errorf("a full counter: got %+v, %v; want a denial", got, err)
			}
		})
	}
	calls.Wait()
}
