package status

import (
	"slices"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account"
)

var smsMain = account.Key{Channel: notifier.ChannelSMS, Name: "main"}

func wantKinds(t *testing.T, problems []Problem, want ...*Kind) {
	t.Helper()
	if !slices.EqualFunc(problems, want, func(p Problem, kind *Kind) bool { return p.Kind == kind }) {
		t.Errorf("got %+v, want %d problems of the given kinds", problems, len(want))
	}
}

func TestProblems_WhichFailStatuszOrDegradeReadyz(t *testing.T) {
	t.Parallel()
	problems := []Problem{
		New(RedisDown, Subject{}), New(Paused, Subject{}), newAccountProblem(AccountMissing, smsMain),
		newAccountProblem(Stalled, smsMain), newAccountProblem(WaitingForStoppedAccount, smsMain),
	}
	wantKinds(t, Alarms(problems), RedisDown, WaitingForStoppedAccount)
	wantKinds(t, Degradations(problems), RedisDown, Paused, AccountMissing)

	problems = append(problems, New(NotReady, Subject{}))
	wantKinds(t, Alarms(problems), NotReady)
	wantKinds(t, Degradations(problems), NotReady)
}

func TestLines(t *testing.T) {
	t.Parallel()
	problems := []Problem{
		New(Paused, Subject{}), New(JobFailing, Subject{}), newAccountProblem(AccountDegraded, smsMain), New(RedisConfig, Subject{}), New(RedisDown, Subject{}),
	}
	problems = Alarms(append(problems, ofPauses([]notifier.Pause{
		{ID: "1", Cause: notifier.PauseOperator, Type: "news"},
		{ID: "2", Cause: notifier.PauseCap, Type: "digest", Tenant: "acme"},
		{ID: "3", Cause: notifier.PauseCap, Type: "digest", Tenant: "globex"},
	})...))
	const redis = "Redis is unavailable, and some types are waiting for it"
	want := []string{redis + " (redis)", "A frequency cap has paused digest for tenant acme", "A frequency cap has paused digest for tenant globex"}
	if got := Lines(problems); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	want = []string{redis, "A frequency cap has paused a message type"}
	if got := publicLines(problems); !slices.Equal(got, want) {
		t.Errorf("without details: got %q, want %q", got, want)
	}
}
