package cli

import "github.com/notifier/notifier/internal/server/config"

// envVar documents an environment variable or a group of related ones.
type envVar struct{ name, about string }

var (
	envServer  = envVar{"NOTIFIER_SERVER", "the server's URL, unless -server is set"}
	envKey     = envVar{"NOTIFIER_API_KEY", "the API key (default: api.key in the current directory, if notifier.yaml there listens on the server's address)"}
	envProxy   = envVar{"HTTPS_PROXY, HTTP_PROXY, NO_PROXY", "the proxy for requests to the server, and the hosts that bypass it"}
	envCerts   = envVar{"SSL_CERT_FILE, SSL_CERT_DIR", "CA certificates to trust instead of the system's"}
	envKeyless = envVar{config.AllowKeylessVariable, "1 allows a server without API keys on loopback, where every client, including a proxy, has full access"}
	// envConfig represents the user-defined variables in the configuration.
	envConfig   = envVar{"${NAME}", "any variable that the configuration file references as ${NAME}"}
	envPostgres = envVar{"PGHOST, PGPORT, PGUSER, PGPASSWORD, PGPASSFILE, PGSSLMODE, …", "defaults for connection settings omitted from the Postgres URL, as in psql"}
	envFolder   = envVar{"TMPDIR", "the directory for temporary files"}
	envGo       = envVar{"GOGC, GOMEMLIMIT, GOMAXPROCS", "Go runtime memory and CPU settings; if GOGC is unset, the heap grows about 40 MB beyond live data between collections"}
	envTraces   = envVar{"OTEL_EXPORTER_OTLP_ENDPOINT, OTEL_…", "the OpenTelemetry collector for traces; tracing is disabled if unset"}
)

// envVarsOf returns the variables that the commands use, in the order of first use, and the commands that use each.
func envVarsOf(all []command) (vars []envVar, readers map[envVar][]string) {
	readers = map[envVar][]string{}
	for _, c := range all {
		for _, v := range c.envVars {
			if readers[v] == nil {
				vars = append(vars, v)
			}
			readers[v] = append(readers[v], c.name)
		}
	}
	return vars, readers
}
