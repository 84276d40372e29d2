package deliverytest

import (
	"flag"
	"math/rand/v2"

	"github.com/notifier/notifier/internal/testkit"
)

// These flags control the random tests. Every package defines all of them, so that "make seeds" can pass the same
// arguments to each.
var (
	ActionsSeed  = flag.Uint64("actions.seed", 1, "seed of TestOperatorActions_Random")
	FeaturesSeed = flag.Uint64("features.seed", 1, "seed of TestFeatures_Random, TestLatePermit_Random and TestOptOut_Random")
	HealthSeed   = flag.Uint64("health.seed", 1, "seed of TestHealth_Random")
	HealthRounds = flag.Int("health.rounds", testkit.Size(1, 4), "rounds of TestHealth_Random")
)

// PickOne returns a random element.
func PickOne[T any](r *rand.Rand, from []T) T { return from[r.IntN(len(from))] }
