//go:build !unix

package descriptors

import "math"

func processLimit() uint64 { return math.MaxUint64 }
