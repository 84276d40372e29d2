package manual

import (
	"encoding/json"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// fakeSystemd defines the systemctl commands of the guides, which must never reach the machine's own services.
const fakeSystemd = `
systemctl() {
	case "$*" in
	"start notifier")
		(cd /var/lib/notifier; exec notifier serve -supervised -config /etc/notifier/notifier.yaml) &
		SERVICE_PID=$!
		until curl -o /dev/null "$NOTIFIER_SERVER/readyz"; do kill -0 $SERVICE_PID || exit; sleep 0.1; done ;;
	"stop notifier")
		if [ -n "$SERVICE_PID" ]; then kill $SERVICE_PID && wait $SERVICE_PID; fi ;;
	"restart notifier")
		systemctl stop notifier || exit
		systemctl start notifier ;;
	*)
		echo "the test does not implement systemctl $*"
		exit 1 ;;
	esac
}
`

// awaitServer waits for the server that the previous command started. On a busy machine, that takes longer than
// "notifier send" waits.
const awaitServer = `until curl -o /dev/null "$NOTIFIER_SERVER/readyz"; do kill -0 $! || exit; sleep 0.1; done`

// awaitResets waits until the example's event handler has recorded every password reset as sent.
const awaitResets = `
until psql -Atc "SELECT bool_and(email_state = 'sent') FROM password_resets" "$DATABASE_URL" | grep -qx t; do sleep 0.2; done
`

// guideProject is the directory of someone who follows the guides, with simulated providers.
type guideProject struct {
	t     *testing.T
	dir   string
	shell *interactiveShell
	// private replaces the directories and servers that the guides name.
	private   *strings.Replacer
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
func newGuideProject(t *testing.T, shell []string) *guideProject {
	t.Helper()
	dir := t.TempDir()
	e2e.NewCLI(t, nil).MustRun("init", "-simulated", dir)
	providers, err := simulate.Start(simulate.Config{Dir: dir})
	e2e.RequireNoError(t, err)
	t.Cleanup(func() { _ = providers.Close() })
	addresses := strings.NewReplacer(
		"https://"+simulate.DefaultAPNs, providers.APNsURL(),
		"https://"+simulate.DefaultFCM, providers.FCMURL(),
		"http://"+simulate.DefaultHTTP, providers.HTTPURL(),
		simulate.DefaultSMTP, providers.SMTPAddr(),
	)
	read := func(name string) string {
		text, err := os.ReadFile(filepath.Join(dir, name))
		e2e.RequireNoError(t, err)
		return addresses.Replace(string(text))
	}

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
	p.openTerminal(shell)
	return p
}

var guideBlock = regexp.MustCompile("(?ms)^```(sh|yaml)\n(.*?)^```$")

// follow pastes the blocks of a page between two texts. An empty text is the page's start or end.
func (p *guideProject) follow(page, from, to string) {
	p.t.Helper()
	_, text, _ := strings.Cut(e2e.ReadManualPage(p.t, page), from)
	if to != "" {
		text, _, _ = strings.Cut(text, to)
	}
	if !strings.Contains(text, "```sh") {
		p.t.Fatalf("%s has no commands between %q and %q", page, from, to)
	}
	for _, block := range guideBlock.FindAllStringSubmatch(text, -1) {
		language, code := block[1], block[2]
		if language == "sh" {
			p.paste(code)
		} else if strings.HasPrefix(code, "channels:\n") {
			p.paste(p.addAccounts(code))
		} else if strings.HasPrefix(code, "only: ") || strings.HasPrefix(code, "ledger: ") {
			p.paste("printf %s '" + code + "' >>notifier.yaml")
		}
		if strings.Contains(code, `app.py" request`) {
			p.paste(awaitResets)
		}
	}
}

func (p *guideProject) paste(commands string) {
	p.t.Helper()
	p.shell.paste(p.private.Replace(commands))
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
		e2e.RequireNoError(p.t, err)
		fmt.Fprintf(&commands, "sed -i.old '/^channels:/a\\\n\\  %s: %s\n' notifier.yaml\n", channel, line)
	}
	return commands.String()
}

// openTerminal starts the project's stores, and a shell with the variables that the guides ask the reader to set.
func (p *guideProject) openTerminal(shell []string) {
	t := p.t
	t.Helper()
	servertest.Program(t, "node")
	term := newHostTerminal(t)
	term.dir = p.dir
	server := term.ports.Replace("127.0.0.1:8080")
	postgres := servertest.NewPostgres(t)
	handler := testkit.FreeAddress(t)
	_, port, _ := net.SplitHostPort(handler)
	p.private = strings.NewReplacer(
		"notifier serve &", "sed -i.old 's/127.0.0.1:8080/"+server+"/; s/127.0.0.1:8090/127.0.0.1:0/' notifier.yaml\nnotifier serve &\n"+awaitServer,
		"smtp://USER:PASSWORD@smtp.example.com:587", fmt.Sprint(p.simulated["email"]["smtp"]),
		"redis://node:PASSWORD@redis.internal:6379/0", servertest.NewRedis(t).URL(),
		"notifier setup-postgres", `eval "$(notifier setup-postgres | grep NOTIFIER_OWNER_URL=)"`,
		"127.0.0.1:8080", server,
		"127.0.0.1:8000", handler,
		"/etc/notifier", t.TempDir(),
		"/var/lib/notifier", t.TempDir(),
		"-g notifier", fmt.Sprint("-g ", os.Getgid()),
		`events.mjs" &`, `events.mjs" >"$HANDLER_LOG" &`,
		"runuser -u notifier -- ", "",
	)
	term.env = append(term.env,
		"IOS_TOKEN="+strings.Repeat("ab", 32),
		"ANDROID_TOKEN=fGh-12345678:APA91b_0123456789abcdefghij",
		"SSL_CERT_FILE="+p.providers.CAFile(),
		"EXAMPLE="+absoluteRepoPath(t, "examples/password-reset"),
		"DEPLOY="+absoluteRepoPath(t, "deploy"),
		"PORT="+port,
		"HANDLER_LOG="+filepath.Join(p.dir, "events.log"),
		"DATABASE_URL="+postgres.Database(t),
		"PRODUCTION_URL="+postgres.Database(t),
		"NOTIFIER_ADMIN_URL="+postgres.URL(),
	)
	p.shell = term.openShell(shell)
	p.paste(fakeSystemd)
}
