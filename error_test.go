package notifier_test

import (
	"errors"
	"io"
	"testing"

	"github.com/notifier/notifier"
)

func TestError_IncludesFieldAndCause(t *testing.T) {
	t.Parallel()
	err := error(&notifier.Error{Code: notifier.CodeInvalid, Message: "too long", Field: "key", Err: io.EOF})
	if got, want := err.Error(), "key: too long: EOF"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if !errors.Is(err, io.EOF) {
		t.Error("errors.Is does not find the cause")
	}
	if got := (&notifier.Error{Message: "too long"}).Error(); got != "too long" {
		t.Errorf("got %q, want too long", got)
	}
}
