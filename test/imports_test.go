package test

import (
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const modulePath = "github.com/notifier/notifier"

// imports is what one package may import besides the standard library.
type imports struct {
	// ours are packages of this module, by folder; "." is the root.
	ours []string
	// theirs are other modules, or packages of them.
	theirs []string
	// tests are what the package's tests may import on top, of either kind.
	// Every package's tests may import the package itself and go-cmp.
	tests []string
}

const (
	gocmp      = "github.com/google/go-cmp"
	jsonv2     = "github.com/go-json-experiment/json"
	prometheus = "github.com/prometheus/client_golang"
	yaml       = "go.yaml.in/yaml/v3"
	http2      = "golang.org/x/net/http2"
	jwt        = "github.com/golang-jwt/jwt/v4"
	firebase   = "firebase.google.com/go/v4"
	sys        = "golang.org/x/sys"
	goredis    = "github.com/redis/go-redis/v9"
	pgx        = "github.com/jackc/pgx/v5"
	grpc       = "google.golang.org/grpc"
	protobuf   = "google.golang.org/protobuf"
	openapi    = "github.com/getkin/kin-openapi"
	otel       = "go.opentelemetry.io/otel"
	otlp       = "go.opentelemetry.io/proto/otlp"
	promql     = "github.com/prometheus/prometheus/promql/parser"
)

// everything stands for all packages of this module: the command wires them.
const everything = "*"

// graph is the allowed import graph: a star around delivery. The leaves do not
// know each other, and a module of somebody else's stays in the packages that
// name it here. A new arrow, or a new package, is a decision: it is made here.
var graph = map[string]imports{
	"cmd/notifier": {ours: []string{"internal/cli"}},
	"test":         {tests: []string{"internal/testkit"}},
	// The root package has the standard library alone, and how values are spelled.
	".":                      {ours: []string{"internal/text/spelling"}},
	"internal/text/spelling": {theirs: []string{"golang.org/x/net/idna"}},
	// serverurl reads the URLs of servers that one logs in to, and knows which ports there are.
	"internal/text/serverurl": {},
	// textfile reads text as programs save it, keyfile says what a key file is.
	"internal/text/textfile": {},
	"internal/text/keyfile":  {ours: []string{"internal/text/textfile"}},
	"strictyaml":             {ours: []string{"internal/text/nearest", "internal/text/textfile"}, theirs: []string{yaml}},
	"pure":                   {ours: []string{"internal/text/localize"}, theirs: []string{"github.com/rivo/uniseg"}},
	"policy":                 {ours: []string{".", "strictyaml", "pure", "internal/provider/channeltable", "internal/text/textfile"}},
	"templates": {
		ours: []string{
			".", "strictyaml", "pure", "internal/provider/channeltable", "internal/text/spelling", "internal/text/textfile",
			"internal/provider/pushoptions", "internal/text/localize",
		},
	},

	// channeltable has a row for each channel. Its tests hold it to notifier.proto.
	"internal/provider/channeltable": {ours: []string{".", "internal/provider/pushoptions"}, tests: []string{"proto/notifier/v1", protobuf}},

	// servertest starts the servers that tests run against; no product code
	// imports it. redisscript is how claims and caps talk to Redis.
	"servertest":         {theirs: []string{goredis, pgx, sys}},
	"servertest/with":    {ours: []string{"servertest"}},
	"servertest/browser": {ours: []string{"servertest"}, theirs: []string{"github.com/chromedp/chromedp"}},
	"redisscript":        {ours: []string{"internal/text/serverurl"}, theirs: []string{goredis}, tests: []string{"servertest"}},

	// storeclock keeps time in the suites of claims and caps.
	"internal/tools/storeclock": {},
	"claims": {
		ours: []string{"redisscript"}, theirs: []string{goredis},
		tests: []string{"claims/claimstest", "servertest"},
	},
	"claims/claimstest": {ours: []string{"claims", "internal/tools/storeclock"}},
	"caps": {
		ours: []string{"redisscript"}, theirs: []string{goredis},
		tests: []string{"caps/capstest", "servertest"},
	},
	"rates": {
		ours:  []string{"redisscript"},
		tests: []string{"rates/ratestest", "servertest"},
	},
	"rates/ratestest": {ours: []string{"rates"}},
	"redisaudit":      {ours: []string{"redisscript"}, theirs: []string{goredis}, tests: []string{"servertest"}},
	"caps/capstest":   {ours: []string{"caps", "internal/tools/storeclock"}},

	// streams speaks HTTP/2 to the push providers.
	"internal/provider/streams":   {theirs: []string{http2}},
	"internal/provider/mailevent": {},
	"internal/provider/mailhook": {
		ours: []string{".", "channels", "internal/provider/mailevent"},
		tests: []string{
			"github.com/standard-webhooks/standard-webhooks", "internal/engine/account", "internal/engine/enginetest",
			"internal/engine/evidence", "internal/engine/stats", "internal/engine/store", "internal/engine/suppression", "ledger/postgres",
			"ledger/sqlite", "servertest",
		},
	},
	"internal/provider/pushoptions": {},
	"internal/provider/rotation": {
		ours:  []string{".", "channels"},
		tests: []string{"channels/apns", "channels/email", "channels/sms", "channels/webhook"},
	},
	"internal/provider/tunnel":            {ours: []string{"internal/text/serverurl"}, tests: []string{"internal/provider/tunnel/tunneltest"}},
	"internal/provider/tunnel/tunneltest": {},
	"channels": {
		ours: []string{
			".", "strictyaml", "internal/text/keyfile", "internal/text/serverurl", "internal/provider/streams", "internal/text/textfile",
			"internal/provider/tunnel",
		},
		tests: []string{http2, "internal/provider/tunnel/tunneltest"},
	},
	"channels/push": {ours: []string{".", "internal/provider/pushoptions", "strictyaml"}},
	"channels/apns": {
		ours: []string{
			".", "internal/text/spelling", "channels", "channels/push", "templates", "strictyaml", "internal/provider/channeltable",
			"internal/text/keyfile", "internal/text/textfile", "internal/provider/pushoptions",
		},
		theirs: []string{"github.com/sideshow/apns2", http2},
		tests:  []string{"channels/channelstest", "channels/simulate", jwt},
	},
	"channels/fcm": {
		ours: []string{
			".", "internal/text/serverurl", "internal/text/spelling", "channels", "channels/push", "internal/provider/channeltable",
			"internal/text/keyfile", "internal/text/textfile", "internal/provider/pushoptions",
		},
		theirs: []string{firebase, "golang.org/x/oauth2", "google.golang.org/api/option"},
		tests:  []string{"channels/channelstest", "channels/simulate"},
	},
	"channels/email": {
		ours: []string{
			".", "internal/text/serverurl", "internal/text/spelling", "channels", "templates", "strictyaml", "internal/provider/channeltable",
			"internal/text/textfile", "internal/provider/mailevent", "internal/provider/mailhook",
		},
		theirs: []string{
			"github.com/wneessen/go-mail", "github.com/emersion/go-smtp", "github.com/emersion/go-sasl", "golang.org/x/oauth2",
			"github.com/emersion/go-message",
		},
		tests: []string{
			"channels/channelstest", "channels/simulate", "github.com/standard-webhooks/standard-webhooks", "internal/request",
			"internal/provider/tunnel/tunneltest",
		},
	},
	"channels/sms": {
		ours:   []string{".", "internal/text/spelling", "channels", "internal/provider/channeltable"},
		theirs: []string{"golang.org/x/text/unicode/norm"},
		tests:  []string{"channels/channelstest", "channels/simulate", "internal/provider/tunnel/tunneltest"},
	},
	"channels/webhook": {
		ours:   []string{".", "internal/text/serverurl", "internal/text/spelling", "channels", "templates", "strictyaml", "internal/provider/channeltable"},
		theirs: []string{"github.com/standard-webhooks/standard-webhooks"},
		tests:  []string{"channels/channelstest", "channels/simulate", "internal/provider/tunnel/tunneltest"},
	},
	"channels/webpush": {
		ours: []string{
			".", "internal/text/serverurl", "internal/text/spelling", "channels", "channels/push", "templates", "strictyaml",
			"internal/provider/channeltable", "internal/text/keyfile", "internal/provider/pushoptions",
		},
		theirs: []string{"github.com/SherClockHolmes/webpush-go"},
		tests:  []string{"channels/channelstest", "channels/simulate"},
	},
	"channels/simulate": {
		ours: []string{".", "templates", "channels", "internal/text/textfile"},
		theirs: []string{
			"github.com/emersion/go-smtp", "github.com/emersion/go-sasl", jwt,
			"github.com/standard-webhooks/standard-webhooks", http2, jsonv2,
		},
	},
	"channels/channelstest": {ours: []string{".", "channels", "channels/simulate"}, theirs: []string{gocmp}},

	"ledger":                      {ours: []string{"."}},
	"internal/storage/route":      {ours: []string{".", "ledger"}},
	"internal/storage/action":     {ours: []string{"."}},
	"internal/storage/attachment": {ours: []string{"."}},
	"internal/storage/fanout":     {ours: []string{".", "ledger"}},
	"internal/storage/feed":       {ours: []string{".", "ledger"}},
	"internal/tally":              {ours: []string{"."}},
	"internal/storage/arrival":    {ours: []string{"."}},
	"ledger/sqlite": {
		ours: []string{
			".", "ledger", "internal/storage/route", "internal/storage/action", "internal/storage/attachment", "internal/storage/fanout",
			"internal/storage/feed",
		},
		theirs: []string{"modernc.org/sqlite", "modernc.org/libc", sys},
		tests:  []string{"ledger/ledgertest"},
	},
	"ledger/postgres": {
		ours: []string{
			".", "internal/text/serverurl", "ledger", "internal/storage/route", "internal/storage/action", "internal/storage/attachment",
			"internal/storage/fanout", "internal/storage/feed",
		},
		theirs: []string{pgx, sys},
		tests:  []string{"ledger/ledgertest", "servertest"},
	},
	"ledger/ledgertest": {
		ours: []string{
			".", "ledger", "internal/storage/route", "internal/engine/store", "internal/storage/action", "internal/storage/fanout",
			"internal/storage/feed",
		},
		theirs: []string{gocmp},
	},

	// request is between the doors and the engine: what makes a request good is
	// known here, so that every door has the same limits.
	"internal/request": {
		ours: []string{
			".", "policy", "templates", "channels", "internal/provider/channeltable", "internal/text/nearest", "internal/text/spelling",
			"internal/provider/pushoptions", "internal/storage/attachment", "pure",
		},
		theirs: []string{jsonv2},
	},
	// strictjson reads what callers send, for every door.
	"internal/ingress/strictjson": {ours: []string{".", "internal/request", "internal/text/spelling", "internal/text/textfile"}, theirs: []string{jsonv2}},
	"internal/ingress/peers":      {},
	// calls is what every door does for its callers once it has read a request.
	"internal/ingress/calls": {
		ours:   []string{".", "internal/request", "internal/workers", "internal/storage/fanout", "policy"},
		theirs: []string{prometheus, "golang.org/x/sync"},
	},
	// account keeps the limits of one provider account for the engine.
	"internal/engine/account": {ours: []string{".", "channels", "rates"}},
	// The engine's components. Only delivery connects them, and none of them imports it.
	"internal/engine/admin": {
		ours: []string{
			".", "internal/engine/account", "internal/engine/pause", "internal/engine/stats", "internal/engine/store",
			"internal/engine/suppression", "internal/request", "internal/storage/action",
		},
		tests: []string{"internal/engine/enginetest", "ledger/sqlite"},
	},
	"internal/engine/batch": {},
	"internal/engine/clock": {theirs: []string{sys}},
	"internal/engine/coord": {
		ours:  []string{".", "caps", "claims", "internal/engine/clock", "internal/engine/store", "ledger", "policy", "internal/request"},
		tests: []string{"internal/engine/enginetest", "ledger/sqlite"},
	},
	"internal/engine/enginetest": {ours: []string{".", "internal/engine/account", "internal/engine/store", "internal/request", "ledger", "policy"}},
	"internal/engine/evidence": {
		ours:  []string{".", "channels", "internal/engine/account", "internal/engine/clock", "internal/engine/stats", "internal/engine/store", "internal/engine/suppression"},
		tests: []string{"internal/engine/enginetest", "ledger/sqlite"},
	},
	"internal/engine/pause": {
		ours:   []string{".", "internal/engine/account", "internal/engine/clock", "internal/engine/store", "internal/request"},
		theirs: []string{prometheus},
		tests:  []string{"internal/engine/enginetest", "ledger/sqlite"},
	},
	"internal/engine/stats": {
		ours: []string{
			".", "channels", "internal/engine/account", "internal/engine/clock", "internal/engine/store", "internal/request",
			"ledger", "policy", "internal/tally", "internal/storage/arrival",
		},
		theirs: []string{prometheus},
		tests:  []string{"internal/engine/enginetest", "ledger/sqlite"},
	},
	"internal/engine/store": {
		ours: []string{
			".", "internal/engine/clock", "ledger", "internal/storage/route", "internal/storage/action", "internal/storage/fanout",
			"internal/storage/feed",
		},
		tests: []string{"internal/engine/enginetest", "ledger/sqlite"},
	},
	"internal/engine/suppression": {
		ours:  []string{".", "channels", "internal/engine/account", "internal/engine/store", "internal/request", "ledger"},
		tests: []string{"internal/engine/enginetest", "ledger/sqlite"},
	},
	"internal/engine/entity":    {ours: []string{".", "internal/engine/store"}},
	"internal/engine/keyed":     {ours: []string{".", "channels"}},
	"internal/engine/fallback":  {ours: []string{".", "internal/engine/account", "internal/engine/clock", "internal/engine/pause", "internal/engine/stats", "internal/engine/store"}},
	"internal/engine/allowlist": {ours: []string{".", "internal/text/spelling"}},
	"internal/engine/events": {
		ours:   []string{".", "channels", "channels/webhook", "internal/engine/store", "internal/storage/feed"},
		theirs: []string{prometheus},
		tests:  []string{"ledger/ledgertest", "ledger/sqlite"},
	},
	"internal/engine/fanouts": {
		ours:  []string{".", "internal/engine/store", "internal/request", "internal/storage/fanout"},
		tests: []string{"ledger/sqlite"},
	},
	"internal/engine/filecache": {
		ours:   []string{".", "internal/engine/store", "internal/storage/attachment"},
		theirs: []string{"golang.org/x/sync"},
	},
	"internal/workers":        {},
	"internal/engine/inspect": {ours: []string{".", "internal/engine/store", "internal/request"}},
	"delivery": {
		ours: []string{
			".", "ledger", "policy", "templates", "claims", "caps", "rates", "channels", "internal/engine/account",
			"internal/request", "internal/text/spelling", "internal/engine/admin", "internal/engine/batch", "internal/engine/clock",
			"internal/engine/coord", "internal/engine/evidence", "internal/engine/pause", "internal/engine/stats", "internal/engine/store",
			"internal/engine/suppression", "internal/engine/entity", "internal/engine/fallback", "internal/engine/keyed",
			"internal/engine/fanouts", "internal/engine/filecache", "internal/workers", "internal/storage/attachment",
			"internal/engine/inspect",
		},
		theirs: []string{prometheus},
		tests: []string{
			"ledger/sqlite", "ledger/postgres", "channels/simulate", "strictyaml", "servertest", "redisscript", "internal/ingress/calls",
			"internal/storage/action", "internal/reconcile", "internal/tally",
		},
	},
	"api": {
		ours: []string{
			".", "internal/text/spelling", "internal/ingress/calls", "internal/provider/channeltable", "internal/request",
			"internal/ingress/peers", "internal/ingress/strictjson", "internal/storage/fanout",
		},
		theirs: []string{prometheus, jsonv2},
		// What the tests ask and are answered is held to openapi.json.
		tests: []string{openapi},
	},
	// dashboard is the door for people. Its tests run the whole service, with a browser
	// in front and simulated providers behind it.
	"dashboard": {
		ours: []string{
			".", "internal/ingress/calls", "policy", "internal/text/phrase", "internal/engine/events", "internal/engine/inspect",
			"internal/storage/fanout", "internal/storage/route", "internal/tally", "ledger", "channels",
		},
		theirs: []string{"golang.org/x/net/html"},
		tests: []string{
			"channels/simulate", "claims", "examples", "internal/server/config", "internal/tools/initial", "internal/server/service",
			"ledger/postgres", "ledger/sqlite", "redisscript", "servertest", "servertest/browser", "github.com/chromedp/chromedp",
			"github.com/chromedp/cdproto",
		},
	},
	// proto is the gRPC API for programs in Go, generated; internal/ingress/rpc serves it.
	"proto/notifier/v1": {theirs: []string{grpc, protobuf}},
	"internal/ingress/rpc": {
		ours: []string{
			".", "internal/ingress/calls", "internal/provider/channeltable", "internal/request", "internal/ingress/peers",
			"internal/ingress/strictjson", "proto/notifier/v1", "internal/storage/fanout",
		},
		theirs: []string{grpc, protobuf, "google.golang.org/genproto/googleapis/rpc"},
		// Both doors are held to each other, over a whole engine.
		tests: []string{
			"api", "delivery", "ledger/sqlite", "claims", "caps", "channels", "channels/webhook", "policy", "templates", prometheus,
			"internal/testkit",
		},
	},
	// config reads what an installation says, and checks it by the packages that it
	// is for.
	"internal/server/config": {
		ours: []string{
			".", "api", "channels", "channels/apns", "channels/email", "channels/fcm", "channels/sms", "channels/webhook", "channels/webpush",
			"internal/provider/channeltable", "internal/text/keyfile", "internal/text/nearest", "internal/request",
			"internal/text/serverurl", "internal/text/textfile", "ledger/postgres", "policy", "pure", "redisaudit", "redisscript",
			"strictyaml", "templates", "internal/engine/allowlist", "internal/ingress/calls", "internal/text/spelling",
		},
	},
	// service opens everything that an installation names, and runs it.
	"internal/server/service": {
		ours: []string{
			".", "api", "caps", "channels", "claims", "dashboard", "delivery", "internal/ingress/calls", "internal/server/config",
			"internal/ingress/rpc", "internal/server/tracing", "ledger/postgres", "ledger/sqlite", "rates", "redisaudit", "redisscript",
			"internal/engine/store", "internal/engine/allowlist", "internal/engine/events", "internal/ingress/peers",
			"internal/provider/rotation",
		},
		theirs: []string{prometheus, goredis},
		tests: []string{
			"ledger", "policy", "servertest", pgx, protobuf, otlp, "channels/simulate", "internal/provider/tunnel/tunneltest",
			"ledger/ledgertest", "proto/notifier/v1", grpc, "client", "internal/relay", "internal/relay/relaytest", "internal/storage/fanout",
			"internal/tally", "internal/testkit",
		},
	},
	// tracing tells an OpenTelemetry collector what the service does.
	"internal/server/tracing": {ours: []string{".", "internal/ingress/calls", "internal/text/serverurl"}, theirs: []string{otel, grpc}},
	"examples":                {},
	"internal/relay": {
		ours: []string{
			".", "client", "internal/text/keyfile", "internal/text/phrase", "internal/text/serverurl", "internal/text/spelling",
			"internal/text/textfile",
		},
		theirs: []string{"github.com/nats-io/nats.go", "github.com/twmb/franz-go", jsonv2, pgx, prometheus},
		tests:  []string{"client/outbox", "github.com/nats-io/nkeys", "internal/relay/relaytest", "internal/testkit", "servertest"},
	},
	"internal/relay/relaytest": {
		ours:   []string{"client/outbox", "servertest"},
		theirs: []string{"github.com/nats-io/nats.go", "github.com/twmb/franz-go", pgx},
	},
	"internal/reconcile": {
		ours:   []string{".", "internal/reconcile/providerlog", "internal/text/phrase", "internal/storage/arrival"},
		theirs: []string{"modernc.org/sqlite"},
	},
	"internal/reconcile/providerlog": {
		ours:   []string{".", "internal/provider/mailevent", "internal/text/spelling"},
		theirs: []string{"golang.org/x/text"},
	},
	"examples/shop": {ours: []string{"client", "client/outbox"}, theirs: []string{pgx}},
	"client": {
		ours:   []string{".", "internal/text/serverurl"},
		theirs: []string{"github.com/standard-webhooks/standard-webhooks"},
	},
	"client/outbox": {ours: []string{".", "client"}},

	// What the commands share with the demo and the bench.
	"internal/tools/apiclient": {ours: []string{"."}},
	"internal/text/nearest":    {},
	"internal/text/phrase":     {ours: []string{"."}},
	"internal/text/localize": {
		theirs: []string{"github.com/bep/golocales", "github.com/bojanz/currency", "github.com/cockroachdb/apd", "golang.org/x/text"},
	},
	"internal/tools/initial": {ours: []string{"channels/simulate", "examples", "internal/tools/schema"}},
	"internal/tools/child":   {},
	// stage is a folder with a server and simulated providers, on which the demo and the lab play.
	"internal/tools/stage": {ours: []string{".", "channels/simulate", "internal/tools/apiclient", "internal/tools/child", "internal/server/config", "internal/tools/initial"}},
	// Its tests play over a server and a bare chain that they run as processes of their own.
	"internal/tools/lab": {
		ours: []string{
			".", "channels/simulate", "dashboard", "internal/tools/apiclient", "internal/ingress/calls", "internal/tools/child", "internal/tools/initial", "internal/text/phrase",
			"internal/tools/stage",
		},
		tests: []string{
			"internal/tools/bench", "internal/server/config", "internal/server/service", "servertest", "servertest/browser",
			"github.com/chromedp/chromedp", "github.com/chromedp/cdproto",
		},
	},
	"internal/tools/schema": {
		ours: []string{
			".", "policy", "strictyaml", "internal/provider/channeltable", "internal/server/config", "internal/provider/pushoptions",
		},
		theirs: []string{"github.com/invopop/jsonschema"},
		tests:  []string{yaml, "github.com/santhosh-tekuri/jsonschema/v6"},
	},
	"internal/tools/demo": {
		ours: []string{".", "channels/simulate", "internal/tools/apiclient", "internal/tools/child", "internal/tools/initial", "internal/tools/lab", "internal/text/phrase", "internal/tools/stage"},
	},
	"internal/tools/bench": {
		ours: []string{
			".", "api", "channels/apns", "channels/simulate", "ledger/postgres",
			"internal/tools/child", "internal/server/config", "internal/tools/initial", "internal/text/phrase", "redisscript",
		},
		theirs: []string{"github.com/google/pprof/profile", "github.com/prometheus/procfs", sys, "github.com/sideshow/apns2", http2, goredis},
	},
	"internal/cli": {
		ours:   []string{everything},
		theirs: []string{prometheus, jsonv2, sys, goredis, "golang.org/x/text", "golang.org/x/time"},
		tests:  []string{yaml, "golang.org/x/net/html", grpc, "github.com/santhosh-tekuri/jsonschema/v6"},
	},
	// e2e has only tests. They run the binary and inspect its stores, metrics and manual.
	"test/e2e": {
		ours: []string{everything},
		tests: []string{
			pgx, yaml, prometheus, promql, "github.com/prometheus/procfs", sys, "modernc.org/sqlite", "modernc.org/libc", grpc, protobuf,
			"google.golang.org/genproto/googleapis/rpc", "github.com/emersion/go-smtp", "golang.org/x/text",
		},
	},
	"internal/testkit": {ours: []string{"."}},
	// compat holds the packages and the command to what was released. It is no
	// part of the product, and its folders for releases use all that was exported.
	"test/compat": {tests: []string{
		".", "api", "delivery", "policy", "channels/simulate", "test/compat/aa7d601", "test/compat/v1a055ab", "proto/notifier/v1", "servertest",
		prometheus, grpc, protobuf, "google.golang.org/genproto/googleapis/rpc", "github.com/emersion/go-smtp", "github.com/standard-webhooks/standard-webhooks",
	}},
	"test/compat/aa7d601":  {ours: []string{everything}, theirs: []string{prometheus, goredis, yaml}},
	"test/compat/v1a055ab": {ours: []string{everything}, theirs: []string{prometheus, goredis, yaml, grpc, protobuf, "github.com/chromedp/chromedp"}},
	"test/compat/generate": {},
	// interop runs the command against programs that others wrote.
	"test/interop": {
		tests: []string{
			".", "channels/simulate", "servertest", "github.com/standard-webhooks/standard-webhooks", "golang.org/x/oauth2",
			"internal/testkit", yaml,
		},
	},
}

// TestImports reads every Go file of the module, whatever its build tags.
func TestImports(t *testing.T) {
	t.Parallel()
	arrows := 0
	err := filepath.WalkDir(".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() {
			return enter(name, entry)
		}
		if path.Ext(name) != ".go" {
			return nil
		}
		dir := filepath.ToSlash(filepath.Dir(name))
		rules, ok := graph[dir]
		if !ok {
			t.Errorf("%s: the package in %s is not in the import graph", name, dir)
			return nil
		}
		for _, imported := range importsOf(t, name) {
			arrows++
			if !rules.allow(dir, imported, strings.HasSuffix(name, "_test.go")) {
				t.Errorf("%s: %s may not import %s", name, dir, imported)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if arrows < 100 {
		t.Errorf("only %d imports were looked at", arrows)
	}
}

// enter skips what is not of this module.
func enter(name string, entry fs.DirEntry) error {
	if name == "." {
		return nil
	}
	if entry.Name() == "testdata" || strings.HasPrefix(entry.Name(), ".") || strings.HasPrefix(entry.Name(), "_") {
		return fs.SkipDir
	}
	if _, err := os.Stat(filepath.Join(name, "go.mod")); err == nil {
		return fs.SkipDir
	}
	return nil
}

func importsOf(t *testing.T, name string) []string {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ImportsOnly)
	if err != nil {
		t.Errorf("read the imports: %v", err)
		return nil
	}
	var all []string
	for _, spec := range file.Imports {
		imported, err := strconv.Unquote(spec.Path.Value)
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
		all = append(all, imported)
	}
	return all
}

// allow reports whether a package, or one of its tests, may import another.
func (r imports) allow(dir, imported string, test bool) bool {
	first, _, _ := strings.Cut(imported, "/")
	if !strings.Contains(first, ".") {
		return imported != "C" && imported != "plugin"
	}
	if test && imported == path.Join(modulePath, dir) {
		return true
	}
	if folder, ok := ourFolder(imported); ok {
		return slices.Contains(r.ours, folder) || slices.Contains(r.ours, everything) || test && slices.Contains(r.tests, folder)
	}
	within := func(module string) bool { return imported == module || strings.HasPrefix(imported, module+"/") }
	return slices.ContainsFunc(r.theirs, within) || test && (within(gocmp) || slices.ContainsFunc(r.tests, within))
}

func ourFolder(imported string) (string, bool) {
	if imported == modulePath {
		return ".", true
	}
	return strings.CutPrefix(imported, modulePath+"/")
}

// middle are the packages that put the star together, or read what it is to be made
// of. The bench serves the bare chain as the API is served, and asks Postgres what a
// delivery cost.
var middle = []string{"internal/cli", "test/e2e", "internal/server/config", "internal/server/service", "internal/tools/bench"}

// The graph itself keeps to the design: whoever changes it by mistake is told.
func TestImports_GraphIsAStar(t *testing.T) {
	t.Parallel()
	for dir, rules := range graph {
		if slices.Contains(middle, dir) || strings.HasPrefix(dir, "test/compat/") {
			continue
		}
		for _, folder := range rules.ours {
			if _, ok := graph[folder]; !ok {
				t.Errorf("%s may import %s, which is not in the graph", dir, folder)
			}
			if folder == "delivery" || folder == "api" || strings.HasPrefix(folder, "ledger/") {
				t.Errorf("%s may import %s, which only %v may", dir, folder, middle)
			}
		}
	}
	for _, c := range []struct {
		dir, imported string
		test, want    bool
	}{
		{".", modulePath + "/claims", false, false},
		{".", "fmt", false, true},
		{"claims", modulePath, false, false},
		{"claims", modulePath, true, false},
		{"claims", modulePath + "/claims", true, true},
		{"claims", modulePath + "/claims/claimstest", false, false},
		{"claims", modulePath + "/claims/claimstest", true, true},
		{"delivery", modulePath + "/ledger/sqlite", false, false},
		{"delivery", modulePath + "/ledger/sqlite", true, true},
		{"policy", gocmp + "/cmp", false, false},
		{"policy", gocmp + "/cmp", true, true},
		{"policy", yaml, false, false},
		{"strictyaml", yaml, false, true},
		{"strictyaml", yaml + "x", false, false},
		{"delivery", "modernc.org/sqlite", true, false},
		{"internal/cli", modulePath + "/api", false, true},
		{"internal/cli", "modernc.org/sqlite", false, false},
		{"api", "C", false, false},
	} {
		if got := graph[c.dir].allow(c.dir, c.imported, c.test); got != c.want {
			t.Errorf("%s imports %s (in a test: %v): allowed %v, want %v", c.dir, c.imported, c.test, got, c.want)
		}
	}
}
