//go:build interop

package interop

import (
	"encoding/json"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.yaml.in/yaml/v3"

	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/servertest"
)

// fakeSystemd defines the systemctl commands of the guides, which must never reach the machine's own services.
const fakeSystemd = `
systemctl() {
	case "$*" in
	"start notifier")
		(cd /var/lib/notifier; exec notifier serve -supervised -config /etc/notifier/notifier.yaml) &
		SERVICE_PID=$!
		until curl -fso /dev/null "$NOTIFIER_SERVER/readyz"; do kill -0 $SERVICE_PID || exit; sleep 0.1; done ;;
	"stop notifier")
		if [ -n "$SERVICE_PID" ]; then kill $SERVICE_PID; wait $SERVICE_PID; fi ;;
	"restart notifier")
		systemctl stop notifier || exit
		systemctl start notifier ;;
	"enable --now notifier-relay")
		unit=/etc/systemd/system/notifier-relay.service
		env -u NOTIFIER_API_KEY $(cat $(sed -n s/^EnvironmentFile=//p $unit)) $(sed -n s/^ExecStart=//p $unit) & ;;
	*)
		echo "the test does not implement systemctl $*"
		exit 1 ;;
	esac
}
`

// awaitResets waits until the example's event handler has recorded every password reset as sent.
const awaitResets = `
until psql -Atc "SELECT bool_and(email_state = 'sent') FROM password_resets" "$DATABASE_URL" | grep -qx t; do sleep 0.2; done
`

// sendEveryType sends one message of each type, and waits for the events. DEAD_TOKEN belongs to an uninstalled app.
const sendEveryType = `
notifier send -type hello -recipient ann -key last/hello -to email=ann@example.com -data name=Ann -wait 30s
notifier send -type login_code -recipient ann -key last/code -to sms=+15555550124 -data code=123456 -wait 30s
notifier send -type order_status -recipient ann -key last/push -to apns=$IOS_TOKEN -to apns=$DEAD_TOKEN -to fcm=$ANDROID_TOKEN \
	-data order_id=43 -data status=shipped -wait 30s
for event in hello/3 last/hello last/code '"apns"[^}]*"sent"[^}]*last/push' '"fcm"[^}]*last/push' "invalid_address[^}]*$DEAD_TOKEN"; do
	until curl -fsS -H "Authorization: Bearer $NOTIFIER_API_KEY" "$NOTIFIER_SERVER/v1/events" | grep -q "$event"; do sleep 0.2; done
done
`

// The last password reset of each variant. Its event must reach the deployed handler.
const (
	resetWithOutbox = `python3 "$EXAMPLE/app.py" request ann ann@example.com` + awaitResets
	resetDirectly   = `node "$EXAMPLE/request.mjs" ann ann@example.com
until grep -q 'password_reset sent' "$HANDLER_LOG"; do sleep 0.2; done`
)

// One project follows the guides in order, in one shell outside the clone. Every message and event arrives.
func TestGuides(t *testing.T) {
	t.Parallel()
	for name, outbox := range map[string]bool{"with the outbox": true, "without the outbox": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			followGuides(t, outbox)
		})
	}
}

func followGuides(t *testing.T, outbox bool) {
	p := newGuideProject(t)
	const (
		goingLive    = "docs/guides/going-live.md"
		outboxReadme = "examples/password-reset/README.md"
	)
	// outboxSteps returns the commands that the example's README adds to the guides.
	outboxSteps := func(from, to string) string {
		if !outbox {
			return ""
		}
		return p.readSteps(outboxReadme, from, to)
	}
	deployHandler := p.readSteps(goingLive, "## Deploy the application", "\n## ")
	lastReset := resetDirectly
	resets := 3
	if outbox {
		deployHandler = outboxSteps("### Deploy the handler", "\n##")
		lastReset = resetWithOutbox
		resets = 6
	}
	deadToken := strings.Repeat("de", 32)
	p.providers.SetFaults([]simulate.Fault{{Channel: "apns", Address: deadToken, Kind: "dead_token"}})
	script := strings.Join([]string{
		fakeSystemd,
		p.readSteps("README.md", "## Send a real email", "\n## "),
		"kill $! && wait $!",
		p.readSteps("docs/guides/password-reset.md", "", ""),
		outboxSteps("## Add the outbox", "\n## "),
		p.readSteps("docs/guides/login-code.md", "", ""),
		p.readSteps("docs/guides/push.md", "", ""),
		// Like an installed package, this configuration has example types and shared templates.
		"notifier init /etc/notifier",
		p.readSteps(goingLive, "", "## Rehearse"),
		outboxSteps("### Rehearse with the relay", "\n##"),
		p.readSteps(goingLive, "## Rehearse", "\n## "),
		"export DATABASE_URL=$PRODUCTION_URL",
		deployHandler,
		p.readSteps(goingLive, "## Move to production", "\n## "),
		outboxSteps("### Run the relay", ""),
		p.readSteps(goingLive, "## Checklist", ""),
		"NOTIFIER_API_KEY=$(grep -o 'ntk_.*' ops.secret) notifier status -key hello/3",
		"diff -r policies /etc/notifier/policies; diff -r templates /etc/notifier/templates",
		p.readSteps("docs/guides/move-to-postgres.md", "", "## Create the database"),
		p.readSteps("docs/operations/nodes.md", "## Set up Postgres", "\n##"),
		p.readSteps("docs/guides/move-to-postgres.md", "## Create the database", ""),
		sendEveryType,
		lastReset,
		"notifier check -strict -lint",
	}, "\n")
	out := p.run(script, "IOS_TOKEN="+strings.Repeat("ab", 32), "DEAD_TOKEN="+deadToken,
		"ANDROID_TOKEN=fGh-12345678:APA91b_0123456789abcdefghij")

	got := map[string]int{}
	for _, message := range p.providers.Inbox() {
		got[message.Channel+": "+message.Title]++
	}
	want := map[string]int{
		"email: Hello from notifier": 4,
		"email: Reset your password": resets,
		"email: Your login code":     1,

		"sms: 481516 is your login code. It expires in five minutes.\n\n@shop.example.com #481516": 1,
		"sms: 123456 is your login code. It expires in five minutes.\n\n@shop.example.com #123456": 1,

		// The two pushes about order 42 collapse into one.
		"apns: Order 42": 1,
		"fcm: Order 42":  1,
		"apns: Order 43": 1,
		"fcm: Order 43":  1,
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("messages (-want +got):\n%s\n%s", diff, out)
	}
}

// guideProject is the directory of someone who follows the guides, with simulated providers.
type guideProject struct {
	t         *testing.T
	dir       string
	providers *simulate.Server
	// simulated holds the settings of each channel's simulated account.
	simulated map[string]accountSettings
}

// accountSettings holds an account's fields in notifier.yaml, whose types vary.
type accountSettings map[string]any

// parseAccounts returns a configuration's accounts by channel and name.
func parseAccounts(t *testing.T, text string) map[string]map[string]accountSettings {
	t.Helper()
	var config struct {
		Channels map[string]map[string]accountSettings
	}
	if err := yaml.Unmarshal([]byte(text), &config); err != nil {
		t.Fatal(err)
	}
	return config.Channels
}

// newGuideProject returns a project that contains only the credentials that the reader gets from providers.
func newGuideProject(t *testing.T) *guideProject {
	t.Helper()
	dir := t.TempDir()
	runShell(t, dir, "notifier init -simulated .")
	providers, err := simulate.Start(simulate.Config{Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = providers.Close() })
	addresses := strings.NewReplacer(
		"https://"+simulate.DefaultAPNs, providers.APNsURL(),
		"https://"+simulate.DefaultFCM, providers.FCMURL(),
		"http://"+simulate.DefaultHTTP, providers.HTTPURL(),
		simulate.DefaultSMTP, providers.SMTPAddr(),
	)
	read := func(name string) string { return addresses.Replace(readText(t, filepath.Join(dir, name))) }

	p := &guideProject{t: t, dir: t.TempDir(), providers: providers, simulated: map[string]accountSettings{}}
	for channel, accounts := range parseAccounts(t, read("notifier.yaml")) {
		for _, settings := range accounts {
			p.simulated[channel] = settings
		}
	}
	testkit.WriteFiles(t, p.dir, map[string]string{
		"AuthKey.p8":           read("AuthKey.p8"),
		"service-account.json": read("service-account.json"),
		"twilio.secret":        fmt.Sprintln(p.simulated["sms"]["auth_token"]),
	})
	return p
}

var guideBlock = regexp.MustCompile("(?ms)^(<!--[^\n]*\n)?```(sh|yaml)\n(.*?)^```$")

// readSteps returns the commands of a page between two texts. An empty text is the page's start or end.
func (p *guideProject) readSteps(page, from, to string) string {
	p.t.Helper()
	_, text, _ := strings.Cut(readText(p.t, "../../"+page), from)
	if to != "" {
		text, _, _ = strings.Cut(text, to)
	}
	var steps strings.Builder
	for _, block := range guideBlock.FindAllStringSubmatch(text, -1) {
		language, code := block[2], block[3]
		if language == "sh" {
			steps.WriteString(withReaderChecks(code))
		} else if strings.HasPrefix(code, "channels:\n") {
			steps.WriteString(p.addAccounts(code))
		}
		if strings.Contains(code, `app.py" request`) {
			steps.WriteString(awaitResets)
		}
	}
	if steps.Len() == 0 {
		p.t.Fatalf("%s has no commands between %q and %q", page, from, to)
	}
	return steps.String()
}

// addAccounts returns commands that add a guide's accounts to notifier.yaml, with the simulator's IDs and endpoints.
func (p *guideProject) addAccounts(config string) string {
	p.t.Helper()
	var commands strings.Builder
	for channel, accounts := range parseAccounts(p.t, config) {
		for _, settings := range accounts {
			for _, field := range []string{"key_id", "team_id", "account_sid", "from"} {
				if settings[field] != nil {
					settings[field] = p.simulated[channel][field]
				}
			}
			settings["endpoint"] = p.simulated[channel]["endpoint"]
			settings["allow_private"] = true
		}
		line, err := json.Marshal(accounts)
		if err != nil {
			p.t.Fatal(err)
		}
		fmt.Fprintf(&commands, "sed -i.old '/^channels:/a\\\n\\  %s: %s\n' notifier.yaml\n", channel, line)
	}
	return commands.String()
}

// run runs a script with temporary directories and private servers in place of those that the guides name.
func (p *guideProject) run(script string, env ...string) string {
	t := p.t
	t.Helper()
	clone, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	postgres := servertest.NewPostgres(t)
	handler := testkit.FreeAddress(t)
	_, port, _ := net.SplitHostPort(handler)
	script = strings.NewReplacer(
		"smtp://USER:PASSWORD@smtp.example.com:587", fmt.Sprint(p.simulated["email"]["smtp"]),
		"redis://node:PASSWORD@redis.internal:6379/0", servertest.NewRedis(t).URL(),
		"db.internal", postgres.Addr(),
		"http://127.0.0.1:8080", "$NOTIFIER_SERVER",
		"127.0.0.1:8000", handler,
		"127.0.0.1:8091", testkit.FreeAddress(t),
		"/etc/notifier", t.TempDir(),
		"/etc/systemd/system", t.TempDir(),
		"/var/lib/notifier", t.TempDir(),
		"-g notifier", fmt.Sprint("-g ", os.Getgid()),
		"chgrp notifier", fmt.Sprint("chgrp ", os.Getgid()),
		`events.mjs" &`, `events.mjs" >"$HANDLER_LOG" &`,
		"runuser -u notifier -- ", "",
		"python3", findPython(t, "psycopg")+" -B",
	).Replace(script)
	return runShell(t, p.dir, "unset NOTIFIER_API_KEY SERVICE_PID\n"+script, append(env,
		"SSL_CERT_FILE="+p.providers.CAFile(),
		"EXAMPLE="+filepath.Join(clone, "examples", "password-reset"),
		"DEPLOY="+filepath.Join(clone, "deploy"),
		"PORT="+port,
		"HANDLER_LOG="+filepath.Join(p.dir, "events.log"),
		"DATABASE_URL="+postgres.Database(t),
		"PRODUCTION_URL="+postgres.Database(t),
		"ADMIN_URL="+postgres.URL(),
		"OWNER_PASSWORD=owner-secret",
		"OWNER_URL=postgres://notifier_owner:owner-secret@"+postgres.Addr()+"/notifier",
	)...)
}
