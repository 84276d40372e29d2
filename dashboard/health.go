package dashboard

import (
	"net/url"
	"strings"
	"time"

	"github.com/notifier/notifier"
)

// partSaying is what a person is told of a part that is degraded.
type partSaying struct {
	says, do string
	// grave says that messages are not sent because of it.
	grave bool
}

// partSayings has the words under degraded in /readyz. Those that end with a colon are
// followed by an account.
var partSayings = map[string]partSaying{
	"ledger_rewound": {"The ledger is older than it was, and every claim_first type is paused.",
		"Find out from the providers' logs what was sent since the backup, then resume the pause below.", true},
	"redis":           {"Redis does not answer, and some types wait for it.", "Bring Redis back.", true},
	"redis_refuses":   {"Redis refuses a command, and some types wait for it.", "The log names the command. Copy the user's line from deploy/redis.conf again.", true},
	"caps_rebuilding": {"The caps are being filled, and types with caps wait.", "Nothing is to be done. If it stays, the log says why.", false},
	"redis_config":    {"Redis can forget what was sent, or cannot do what is asked of it.", "The log names what is at fault, and so does /readyz.", false},
	"ledger_config":   {"Postgres is set, or reached, in a way that can cost messages or send them twice.", "The log names what is at fault, and so does /readyz.", false},
	"redis_data_lost": {"Redis has lost its data.", "Find out why. Restore no backup and promote no standby before this is gone.", false},
	"reload_failed":   {"The last reload failed. This node still uses its previous policies, templates and API keys.", "Fix the errors in the log and reload again.", false},
	"paused":          {"A pause is in force.", "Resume it when its reason is gone.", false},
	"account:":        {"Deliveries wait for an account that this node does not have.", "Put the account back into notifier.yaml, and restart.", true},
	"invalidation:": {"A provider calls so many addresses dead that none is suppressed.",
		"Look whether the account has the right app, key and environment, and whether the provider is in trouble.", false},
}

// partOf is what is said of a word of /readyz. One that is not known is told as it is.
func partOf(word string) partSaying {
	kind, of, named := strings.Cut(word, ":")
	if !named {
		if p, ok := partSayings[word]; ok {
			return p
		}
		return partSaying{says: word + " is degraded.", do: "The log says more."}
	}
	p := partSayings[kind+":"]
	p.says = of + ": " + p.says
	return p
}

// isAccount reports whether a word of /readyz is about an account that accounts shows.
func (d *Dashboard) isAccount(word string) bool {
	name, ok := strings.CutPrefix(word, "account:")
	if !ok || d.cfg.Accounts == nil {
		return false
	}
	for _, a := range d.cfg.Accounts.AccountViews() {
		if string(a.Channel)+"."+a.Name == name {
			return true
		}
	}
	return false
}

// accounts are those of this node; none: nobody can tell.
func (d *Dashboard) accounts(now time.Time) (rows []accountRow) {
	if d.cfg.Accounts == nil {
		return nil
	}
	for _, a := range d.cfg.Accounts.AccountViews() {
		r := accountRow{AccountView: a, Tone: "good", Says: "works", Since: newTimestamp(a.Since, now), Until: newTimestamp(a.Until, now)}
		if a.State != notifier.AccountWorking {
			r.Tone, r.Says = "bad", sayings[a.Why].why
		}
		rows = append(rows, r)
	}
	return rows
}

func urlQuery(s string) string { return url.QueryEscape(s) }
