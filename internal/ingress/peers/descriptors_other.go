//go:build !unix

package peers

import "math"

func descriptorLimit() uint64 { return math.MaxUint64 }
