package cli

import (
	"context"
	"slices"
	"strings"

	"github.com/notifier/notifier/internal/server/config"
	"github.com/notifier/notifier/internal/text/nearest"
	"github.com/notifier/notifier/internal/tools/bench"
	"github.com/notifier/notifier/internal/tools/demo"
)

// command is one word after notifier. Its flags are not here: the command
// declares them, and takes says which they are.
type command struct {
	name string
	// args are what the usage line shows after the name.
	args string
	// about goes on from the name to a sentence, without its full stop.
	about string
	// example is a line to copy. It works in the folder that the one of init makes,
	// once the providers and the server run there.
	example string
	// reads are the environment variables that the command heeds.
	reads []envVar
	// words are the values of those flags and arguments that take one of a few.
	words map[string][]string
	// hangups says that SIGHUP does not end the command: it sees to that itself.
	hangups bool
	run     func(c command, ctx context.Context, p *process, args []string) error
}

// commands is every command that is built, in the order of the usage.
func commands() []command {
	return slices.Concat(projectCommands(), serviceCommands(), clientCommands(), actCommands(), []command{reconcileCommand()}, suppressionCommands(), otherCommands())
}

// projectCommands need nothing that runs.
func projectCommands() []command {
	return []command{
		{
			name: "demo", args: "[-once] [-scene NAME]", run: (command).demo,
			about:   "demonstrates retries, lost responses and a crash against simulated providers",
			example: "notifier demo -once -scene key-reuse",
			reads:   []envVar{envFolder},
			words:   map[string][]string{"scene": demo.SceneNames()},
		}, {
			name: "init", args: "[-simulated | -schemas] DIR", run: (command).initialise,
			about:   "creates a configuration with example policies and templates",
			example: "notifier init -simulated .",
		}, {
			name: "check", args: "[-config FILE] [-policies DIR] [-templates DIR] [-strict] [-lint] [-live] [-v] [-json]", run: (command).check,
			about:   "validates the configuration, policies and templates",
			example: "notifier check -strict -v",
			reads:   []envVar{envConfig, envCerts},
		}, {
			name: "render", args: "TYPE [-data name=value] [-data name:=JSON] [-data @FILE] [-locale L] [-json]", run: (command).render,
			about:   "previews the rendered templates of a message type",
			example: "notifier render order_shipped -data order_id=42 -data carrier=DHL",
			reads:   []envVar{envConfig},
		}, {
			name: "policy", args: "show TYPE [-config FILE] [-json]", run: (command).showPolicy,
			about:   "shows a message type's effective policy and where each value is set",
			example: "notifier policy show order_shipped",
			reads:   []envVar{envConfig},
			words:   map[string][]string{"show": {"show"}},
		},
	}
}

// serviceCommands are what runs for long, and what it needs.
func serviceCommands() []command {
	return []command{
		{
			name: "serve", args: "[-config FILE] [-migrate] [-restored] [-supervised]", run: (command).serve,
			about:   "runs the server; SIGHUP reloads policies, templates and API keys",
			hangups: true,
			example: "notifier serve -config notifier.yaml",
			reads:   []envVar{envConfig, envPostgres, envCerts, envGo, envTraces},
		}, {
			name: "migrate", args: "[-config FILE] [-events | -finish [-force]]", run: (command).migrate,
			about:   "applies pending schema migrations to a Postgres ledger",
			example: "notifier migrate -config notifier.yaml",
			reads:   []envVar{envConfig, envPostgres},
		}, {
			name: "simulate", args: "-dir DIR [-faults FILE] [-key-window D] [-show] [-quiet]", run: (command).simulate,
			about:   "runs simulated providers",
			example: "notifier simulate -dir .",
		}, {
			name: "relay", args: "-source URL [-server URL] [-max-age D] [-listen ADDRESS] [-region name=URL…] | -schema", run: (command).relay,
			about:   "forwards notifications from a Postgres outbox, NATS JetStream or Kafka",
			example: "notifier relay -schema >outbox.sql",
			reads:   []envVar{envRelaySource, envServer, envKey, envRegionKey, envPostgres, envProxy, envCerts},
		},
	}
}

// clientCommands ask a server.
func clientCommands() []command {
	return []command{
		{
			name: "send", args: "-type T -recipient R -key K -to channel=address… [-data name=value…] [-data name:=JSON…] [-data @FILE] [-wait 10s | -dry-run]", run: (command).send,
			about:   "sends a notification through a running server",
			example: "notifier send -type order_shipped -recipient u_42 -key order-42/shipped -to email=ann@example.com -data order_id=42 -data carrier=DHL -wait 10s",
			reads:   clientReads,
		}, {
			name: "status", args: "ID | -key K [-json]", run: (command).status,
			about:   "shows a notification with its deliveries and attempts",
			example: "notifier status -key order-42/shipped",
			reads:   clientReads,
		}, {
			name: "list", args: "[-type T] [-channel C] [-account A] [-state S] [-reason R] [-recipient R] [-address A] [-fanout ID] [-since 2h|TIME] [-until TIME] [-limit N] [-json]", run: (command).list,
			about:   "lists notifications, newest first",
			example: "notifier list -state unknown -since 2h",
			reads:   clientReads,
			words:   map[string][]string{"channel": channelNames()},
		}, {
			name: "fanout", args: "FILE -type T -key K [-data name=value…] [-column field=header…] [-ignore HEADERS] [-rate N] [-send-at TIME] [-json]", run: (command).fanout,
			about:   "notifies every recipient in a CSV or JSON Lines file; it is safe to rerun",
			example: "notifier fanout orders.csv -type order_shipped -key truck-7/departed -data carrier=DHL",
			reads:   clientReads,
		}, {
			name: "fanouts", args: "[ID] [-limit N] [-json]", run: (command).fanouts,
			about:   "lists recent fan-outs, or shows the progress of one",
			example: "notifier fanouts -limit 10",
			reads:   clientReads,
		}, {
			name: "caps", args: "show RECIPIENT [-type T] [-data name=value…] [-json]", run: (command).showCaps,
			about:   "shows a recipient's frequency cap counts and when each cap frees",
			example: "notifier caps show u_42 -type order_shipped -data order_id=42",
			reads:   clientReads,
			words:   map[string][]string{"show": {"show"}},
		}, {
			name: "pause", args: "[-type T] [-channel C] [-account A] [-tenant T] [-until TIME] [-why TEXT] [-json]", run: (command).pause,
			about:   "stops new attempts for matching deliveries on all nodes until resumed",
			example: `notifier pause -type weekly_digest -until 2h -why "the prices are wrong"`,
			reads:   clientReads,
			words:   map[string][]string{"channel": channelNames()},
		}, {
			name: "resume", args: "ID [-why TEXT] [-json]", run: (command).resume,
			about:   "ends a pause and releases the waiting deliveries",
			example: `notifier resume "$(notifier pauses | cut -d' ' -f1)" -why "the prices are right again"`,
			reads:   clientReads,
		}, {
			name: "pauses", args: "[-ended] [-json]", run: (command).pauses,
			about:   "lists active or ended pauses",
			example: "notifier pauses -ended",
			reads:   clientReads,
		},
	}
}

// clientReads is what commands that ask a server heed.
var clientReads = []envVar{envServer, envKey, envProxy, envCerts}

// actCommands change what becomes of deliveries: of one, or of all that a filter selects.
func actCommands() []command {
	const filter = "[-type T] [-channel C] [-account A] [-state S] [-reason R] [-recipient R] [-address A] [-fanout ID] [-since TIME] [-until TIME]"
	words := map[string][]string{"channel": channelNames()}
	return []command{
		{
			name: "cancel", args: "(ID | -key K | " + filter + ") [-why TEXT] [-dry-run] [-yes] [-json]", run: (command).cancel,
			about:   "cancels pending deliveries; those in flight finish but are not retried",
			example: `notifier cancel -type weekly_digest -why "the wrong issue" -dry-run`,
			reads:   clientReads, words: words,
		}, {
			name: "resolve", args: "(ID | " + filter + ") -sent | -not-sent [-redrive] [-expires TIME] [-force] [-why TEXT] [-dry-run] [-yes] [-json]", run: (command).resolve,
			about:   "marks unknown deliveries as sent or not sent, and failed ones as not sent",
			example: `notifier resolve -type weekly_digest -sent -why "in the provider's log" -dry-run`,
			reads:   clientReads, words: words,
		}, {
			name: "redrive", args: "(ID | " + filter + ") [-expires TIME] [-why TEXT] [-dry-run] [-yes] [-json]", run: (command).redrive,
			about:   "resends dead, unknown, expired or rejected deliveries",
			example: "notifier redrive -type order_shipped -state dead -since 2h -dry-run",
			reads:   clientReads, words: words,
		}, {
			name: "forget", args: "-recipient R [-dry-run] [-yes] [-json]", run: (command).forget,
			about:   "cancels a recipient's notifications and permanently erases their addresses and content",
			example: "notifier forget -recipient u_42 -dry-run",
			reads:   clientReads,
		},
	}
}

func otherCommands() []command {
	return []command{
		{
			name: "keys", args: "new -name N -tenant T -scopes send,read [-types 'order_*'] [-config FILE] [-json]", run: (command).keys,
			about:   "generates an API key and its configuration entry",
			example: "notifier keys new -name orders -tenant shop -scopes send,read -types 'order_*'",
			reads:   []envVar{envConfig},
			words:   map[string][]string{"new": {"new"}},
		}, {
			name: "bench", args: "[-server URL -type T] [-inflight N] [-duration D] [-rate N] [-order O] [-pending N] [-soak D] [-profiles DIR] [-json]", run: (command).bench,
			about:   "benchmarks a server against a stateless proxy and checks for lost or duplicate messages",
			example: "notifier bench -order send_first -duration 10s",
			reads:   []envVar{envKey, envCerts, envPostgres, envFolder, envGo},
			words:   map[string][]string{"order": bench.OrderNames()},
		}, {
			name: "version", args: "[-json]", run: (command).version,
			about:   "prints the version, commit and Go version",
			example: "notifier version",
		}, {
			name: "completion", args: "bash|zsh|fish", run: (command).completion,
			about:   "prints a shell completion script",
			example: "notifier completion bash >notifier.bash",
			words:   map[string][]string{"SHELL": shells()},
		}, {
			name: "manual", run: (command).manual,
			about:   "prints the manual page notifier(1)",
			example: "notifier manual >notifier.1",
		}, {
			name: "help", args: "[COMMAND]", run: (command).help,
			about:   "lists the commands, or shows help for one command",
			example: "notifier help send",
		},
	}
}

// find returns the command of a name.
func find(name string) (command, error) {
	for _, c := range commands() {
		if c.name == name {
			return c, nil
		}
	}
	if meant := nearest.Word(name, commandNames()); meant != "" {
		return command{}, wrongUsage("unknown command %q; %s; did you mean %q?", name, known(), meant)
	}
	return command{}, wrongUsage("unknown command %q; %s", name, known())
}

func known() string {
	return "commands: " + strings.Join(commandNames(), ", ") + `; run "notifier -h" for help`
}

func commandNames() []string { return namesOf(commands()) }

func namesOf(all []command) []string {
	var names []string
	for _, c := range all {
		names = append(names, c.name)
	}
	return names
}

// channelNames are the channels that are built in.
func channelNames() []string {
	var names []string
	for _, ch := range new(config.Channels).All() {
		names = append(names, string(ch.Kind.Channel()))
	}
	return names
}
