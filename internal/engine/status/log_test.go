package status

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier/internal/engine/account"
)

func TestLog_EndsAnAccountProblemOnlyAfterASend(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	var sentAt time.Time
	log := Log{Logger: slog.New(slog.NewTextHandler(&out, nil)), LastSentAt: func(account.Key) time.Time { return sentAt }}
	stall := newAccountProblem(Stalled, smsMain)
	stall.LastResponse = "503"
	stalled := []Problem{stall, newAccountProblem(AccountDegraded, smsMain)}
	const started = `level=ERROR msg="account stalled: the provider has neither sent nor rejected a message" channel=sms account=main answer=503` + "\n"
	const ended = `level=INFO msg="account is no longer stalled" channel=sms account=main` + "\n"
	now := time.Now()
	for _, step := range []struct {
		name     string
		sends    bool
		problems []Problem
		want     string
	}{
		{name: "start", sends: true, problems: stalled, want: started},
		{name: "unchanged", problems: stalled},
		{name: "lapsed"},
		{name: "listed again", problems: stalled},
		{name: "recovery", sends: true, want: ended},
		{name: "healthy", sends: true},
		{name: "next stall", problems: stalled, want: started},
	} {
		if step.sends {
			sentAt = now
		}
		now = now.Add(time.Second)
		out.Reset()
		log.Update(step.problems, now)
		if _, got, _ := strings.Cut(out.String(), " "); got != step.want { // without the time
			t.Errorf("%s: got %q, want %q", step.name, got, step.want)
		}
	}
}
