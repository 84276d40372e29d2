package stats

import (
	"log/slog"
	"strings"
	"testing"
)

func TestAction_LogIgnoresTheLevel(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	log := slog.New(slog.NewTextHandler(&out, &slog.HandlerOptions{Level: slog.LevelError}))
	Action{Name: "resend", Tenant: "shop", Target: "dlv_1", By: "sam", Why: "typo"}.Log(log.With("node", "a"))
	const want = "level=INFO msg=audit node=a action=resend tenant=shop target=dlv_1 by=sam why=typo\n"
	if !strings.HasSuffix(out.String(), want) {
		t.Errorf("got %q, want %q", out.String(), want)
	}
}
