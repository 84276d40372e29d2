package cli

import (
	"errors"
	"testing"
)

func TestWithLowPriority_AffectsOnlyItsFunction(t *testing.T) {
	t.Parallel()
	before, err := threadNice()
	if err != nil {
		t.Fatal(err)
	}
	var during int
	failure := errors.New("disk full")
	err = withLowPriority(func() error {
		during, _ = threadNice() // it has just succeeded
		return failure
	})
	if want := max(before, lowPriority); during != want || !errors.Is(err, failure) {
		t.Errorf("got nice %d and error %v, want %d and %v", during, err, want, failure)
	}
	if after, err := threadNice(); err != nil || after != before {
		t.Errorf("afterwards: got nice %d, %v; want %d", after, err, before)
	}
}
