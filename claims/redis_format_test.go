package claims_test

import (
	"crypto/rand"
	"testing"
	"time"

	"github.com/notifier/notifier/claims"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// The stored formats must not change, because nodes of different releases can share a Redis.
func TestRedis_StoredForms(t *testing.T) {
	t.Parallel()
	server := servertest.SharedRedis(t)
	for name, c := range map[string]struct {
		stored string
		want   claims.Answer // after b writes a tombstone for fence 2
	}{
		"a claim of ours":         {"c2 b", claims.Answer{Status: claims.StatusDone, Fence: 2, By: "b", Outcome: "sent"}},
		"an older claim":          {"c1 a", claims.Answer{Status: claims.StatusDone, Fence: 2, By: "b", Outcome: "sent"}},
		"a newer claim":           {"c10 a", claims.Answer{Status: claims.StatusDone, Fence: 2, By: "b", Outcome: "sent"}},
		"an older tombstone":      {"d1 mjibkp01 7:unknowna", claims.Answer{Status: claims.StatusDone, Fence: 2, By: "b", Outcome: "sent"}},
		"a newer tombstone":       {"d10 mjibkp01 7:unknowna", claims.Answer{Status: claims.StatusDone, Fence: 10, By: "a", Outcome: "unknown"}},
		"a tombstone of the same": {"d2 mjibkp01 4:senta b", claims.Answer{Status: claims.StatusDone, Fence: 2, By: "a b", Outcome: "sent"}},
		"another outcome of it":   {"d2 mjibkp01 7:unknownb", claims.Answer{Status: claims.StatusDone, Fence: 2, By: "b", Outcome: "sent"}},
	} {
		prefix := rand.Text()
		s := claims.NewRedis(newRunner(t, server.URL()), prefix)
		acquireStep(newClaim(1, "a"))(t, s)
		keys, err := server.Client().Keys(t.Context(), "{"+prefix+"/*").Result()
		if err != nil || len(keys) != 1 {
			t.Fatalf("the claim is in %q, %v", keys, err)
		}
		if err := server.Client().Set(t.Context(), keys[0], c.stored, 5*time.Hour).Err(); err != nil {
			t.Fatal(err)
		}
		tombstoneStep(newClaim(2, "b"), "sent")(t, s)
		got, err := s.Acquire(t.Context(), newClaim(11, "z"), time.Hour)
		if left := got.Left.Round(time.Minute); err != nil || left != 5*time.Hour {
			t.Errorf("%s: %v are left, %v, want what there was", name, left, err)
		}
		got.Left, got.Age = 0, 0
		if got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}
