package manual

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// sendEveryType sends one message of each type, and waits for the events. DEAD_TOKEN belongs to an uninstalled app.
const sendEveryType = `
notifier send -type hello -recipient ann -key last/hello -to email=ann@example.com -data name=Ann -wait 30s
notifier send -type login_code -recipient ann -key last/code -to sms=+15555550124 -data code=123456 -wait 30s
notifier send -type order_status -recipient ann -key last/push -to apns=$IOS_TOKEN -to apns=$DEAD_TOKEN -to fcm=$ANDROID_TOKEN \
	-data order_id=43 -data status=shipped -wait 30s
for event in hello/3 last/hello last/code '"apns"[^}]*"sent"[^}]*last/push' '"fcm"[^}]*last/push' "invalid_address[^}]*$DEAD_TOKEN"; do
	until curl -H "Authorization: Bearer $NOTIFIER_API_KEY" "$NOTIFIER_SERVER/v1/events" | grep -q "$event"; do sleep 0.2; done
done
`

// The last password reset of each variant. Its event must reach the deployed handler.
const (
	resetWithOutbox = `python3 "$EXAMPLE/app.py" request ann ann@example.com` + awaitResets
	resetDirectly   = `node "$EXAMPLE/request.mjs" ann ann@example.com
until grep -q 'password_reset sent' "$HANDLER_LOG"; do sleep 0.2; done`
)

// The README's first two blocks pass no stray arguments, and its request is sent. TestDemo runs the demo itself.
func TestREADME_InTerminal(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	forEachShell(t, func(t *testing.T, command []string) {
		r := newRunbook(t)
		r.startNode()
		shell := r.openShell(command)
		shell.paste(`go() { [ "$*" = 'run ./cmd/notifier demo' ]; }; make() { [ "$*" = test ]; }`)
		shell.paste(r.findPastedBlock("../README.md", "notifier demo").text)
		shell.paste(r.findPastedBlock("../README.md", "make test").text)
		shell.paste(r.ports.Replace(r.findPastedBlock("../README.md", "curl").text))
		shell.paste("until notifier status -key order-43/shipped | grep '^sent '; do sleep 0.2; done")
	})
}

// If the demo shared its block with another command, ending the demo with Ctrl-C would start that command.
func TestREADME_DemoHasItsOwnBlock(t *testing.T) {
	t.Parallel()
	const want = "go run ./cmd/notifier demo"
	blocks := readPastableBlocks(t, e2e.RepoPath("README.md"))
	if got := strings.TrimSpace(blocks[0]); got != want {
		t.Errorf("the first block is %q, want %q", got, want)
	}
}

// One project follows the guides in order, in one terminal outside the clone. Every message and event arrives.
func TestGuides(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	forEachShell(t, func(t *testing.T, shell []string) { followGuides(newGuideProject(t, shell), false) })
}

// The login code's guide needs only the README's project. The request that it shows for an application works too.
func TestGuides_LoginCodeAlone(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	const page = "guides/login-code.md"
	_, request, _ := strings.Cut(e2e.ReadManualPage(t, page), "```http\n")
	request, _, _ = strings.Cut(request, "```")
	_, body, _ := strings.Cut(request, "\n\n")
	forEachShell(t, func(t *testing.T, shell []string) {
		p := newGuideProject(t, shell)
		p.follow("../README.md", "## Send a real email", "\n## ")
		p.paste("kill $! && wait $!")
		p.follow(page, "", "## Limit abuse")
		p.paste(`curl --fail-with-body "$NOTIFIER_SERVER/v1/notifications" -H 'Content-Type: application/json' ` +
			`-H "Authorization: Bearer $(cat api.key)" -H 'Idempotency-Key: login/3' -H 'Prefer: wait=30' -d '` + body + "'")

		got := map[string]int{}
		for _, message := range p.providers.Inbox() {
			got[message.Channel]++
		}
		// The emails are the README's and the fallback.
		want := map[string]int{"email": 2, "sms": 2}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("messages (-want +got):\n%s", diff)
		}
	})
}

func followGuides(p *guideProject, outbox bool) {
	const goingLive = "guides/going-live.md"
	// followOutbox follows the steps that the example's README adds to the guides.
	followOutbox := func(from, to string) {
		if outbox {
			p.follow("../examples/password-reset/README.md", from, to)
		}
	}
	lastReset := resetDirectly
	resets := 3
	if outbox {
		lastReset = resetWithOutbox
		resets = 5
	}
	deadToken := strings.Repeat("de", 32)
	p.providers.SetFaults([]simulate.Fault{{Channel: "apns", Address: deadToken, Kind: "dead_token"}})
	p.paste("DEAD_TOKEN=" + deadToken)

	p.follow("../README.md", "## Send a real email", "\n## ")
	p.paste("kill $! && wait $!")
	p.follow("guides/password-reset.md", "", "")
	followOutbox("## Add the outbox", "\n## ")
	p.follow("guides/login-code.md", "", "")
	p.follow("guides/push.md", "", "")

	// Like an installed package, this configuration has example types and shared templates.
	p.paste("notifier init /etc/notifier")
	p.paste("mv /etc/notifier/notifier.db /var/lib/notifier")
	p.follow(goingLive, "", "## Rehearse")
	p.follow(goingLive, "## Rehearse", "\n## ")
	p.paste("export DATABASE_URL=$PRODUCTION_URL")
	if !outbox {
		p.follow(goingLive, "## Deploy the application", "\n## ")
	}
	followOutbox("### Deploy the handler", "\n##")
	p.follow(goingLive, "## Move to production", "\n## ")
	followOutbox("### Forward the outbox", "")
	p.paste("sed -i.old /^only:/d /etc/notifier/notifier.yaml")
	p.follow(goingLive, "## Checklist", "")
	p.paste("NOTIFIER_API_KEY=$(cat /etc/notifier/api.key) notifier status -key hello/3")
	p.paste("diff -r policies /etc/notifier/policies; diff -r templates /etc/notifier/templates")
	p.paste(`ls /etc/notifier/*.secret && test -z "$(find /etc/notifier -name '*.secret' -perm -004)"`)

	p.follow("guides/move-to-postgres.md", "", "## Create the database")
	p.follow("operations/nodes.md", "## Set up Postgres", "\n##")
	p.paste("echo redis://node:PASSWORD@redis.internal:6379/0 >redis-url && sed -i.old /^ledger:/d notifier.yaml")
	p.follow("guides/move-to-postgres.md", "## Create the database", "")
	p.paste(sendEveryType)
	p.paste(lastReset)
	p.paste("notifier check -strict")

	got := map[string]int{}
	for _, message := range p.providers.Inbox() {
		got[message.Channel+": "+message.Title]++
	}
	want := map[string]int{
		"email: Hello from notifier":             4,
		"email: Test from notifier (email.main)": 1,
		"email: Reset your password":             resets,
		"email: Your login code":                 1,

		"sms: 481516 is your login code. It expires in five minutes.\n\n@shop.example.com #481516": 1,
		"sms: 123456 is your login code. It expires in five minutes.\n\n@shop.example.com #123456": 1,

		// The two pushes about order 42 collapse into one.
		"apns: Order 42": 1,
		"fcm: Order 42":  1,
		"apns: Order 43": 1,
		"fcm: Order 43":  1,
	}
	if diff := cmp.Diff(want, got); diff != "" {
		p.t.Errorf("messages (-want +got):\n%s", diff)
	}
}
