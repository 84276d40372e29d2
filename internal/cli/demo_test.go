package cli

import (
	"bytes"
	"testing"
)

func TestDemo_UnknownScene(t *testing.T) {
	t.Parallel()
	var stdout, stderr bytes.Buffer
	code := execute(t.Context(), newCLI(t, nil).newProcess(&stdout, &stderr), []string{"demo", "-scene", "finale"})
	want := "notifier: demo: unknown scene \"finale\": must be one of repeats, key-reuse, lost-reply, retry-after, crash, cap, collapse, stale, fallback, fcm, webpush, sms\n"
	if code != 2 || stderr.String() != want || stdout.Len() > 0 {
		t.Errorf("exit code %d, stderr %q, want 2 and %q", code, stderr.String(), want)
	}
}
