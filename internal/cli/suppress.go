package cli

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/text/phrase"
)

func suppressionCommands() []command {
	words := map[string][]string{"channel": phrase.Strings(notifier.AllChannels()), "cause": phrase.Strings(notifier.AllSuppressionCauses())}
	return []command{
		{
			name: "suppress", args: "-address A | -recipient R | -file FILE [-channel C] [-type T] [-cause C] [-evidence TEXT] [-home REGION] [-json]", run: (command).suppress,
			about:   "blocks deliveries to an address, a recipient, or every address in a file",
			example: `notifier suppress -recipient u_7 -type weekly_digest -cause unsubscribe -evidence "support ticket 4711"`,
			envVars: clientEnvVars,
			choices: words,
		}, {
			name: "unsuppress", args: "ID [-why TEXT] [-json]", run: (command).unsuppress,
			about:   "removes a suppression, so that future deliveries are sent",
			example: `notifier unsuppress "$(notifier suppressions -recipient u_7 -cause unsubscribe | cut -d' ' -f1)" -why "resubscribed"`,
			envVars: clientEnvVars,
		}, {
			name: "suppressions", args: "[-address A | -recipient R] [-channel C] [-type T] [-cause C] [-ended] [-json]", run: (command).suppressions,
			about:   "lists active or removed suppressions, newest first",
			example: "notifier suppressions -cause unsubscribe",
			envVars: clientEnvVars,
			choices: words,
		},
	}
}

// suppressionView is a suppression as the API returns it, with a redacted address.
type suppressionView struct {
	notifier.Suppression
	Address           string   `json:"address"`
	BlocksSecretTypes []string `json:"blocks_secret_types,omitempty"`
}

// suppressionFields defines the flags shared by suppress and suppressions. Parsing fills
// the returned map with the flags that were set.
func suppressionFields(f *flag.FlagSet) map[string]string {
	given := map[string]string{}
	defineFilters(f, given, map[string]string{
		"address": "the full `address`, such as ann@example.com or +15555550100", "recipient": "the recipient `id`; covers all of the recipient's addresses",
		"channel": "the `channel`, such as email (default: all)", "type": "the message `type` (default: all)", "cause": "the `cause`: " + phrase.List(notifier.AllSuppressionCauses()),
	})
	return given
}

// suppress creates a suppression, or one for each address in a file.
func (c command) suppress(ctx context.Context, p *process, args []string) error {
	f := c.flags()
	server := serverFlag(f)
	body := suppressionFields(f)
	evidence := f.String("evidence", "", "`text` that records why the suppression was created")
	home := f.String("home", "", homeUsage)
	file := f.String("file", "", "import addresses from `FILE`: a plain list, or a provider's CSV or JSON export")
	column := f.String("column", "", "the CSV `column` (header or number) or JSON field to import, even for people marked as subscribed (default: detected)")
	dryRun := f.Bool("dry-run", false, "validate the file and count its addresses without suppressing them")
	asJSON := f.Bool("json", false, "print the result as JSON")
	if _, err := c.parse(f, args); err != nil {
		return err
	}
	about := 0
	for _, given := range []bool{body["address"] != "", body["recipient"] != "", *file != ""} {
		if given {
			about++
		}
	}
	switch {
	case about != 1:
		return usageErrorf("suppress: specify exactly one of -address, -recipient, -file")
	case *file == "" && (*column != "" || *dryRun):
		return usageErrorf("suppress: -column and -dry-run require -file")
	}
	if *home != "" {
		body["home"] = *home
	}
	if *evidence != "" {
		body["evidence"] = *evidence
	}
	cl, err := newClient(*server, p)
	if err != nil {
		return err
	}
	cl.retryAdvice = "the suppression may have been created; it is safe to retry"
	if *file != "" {
		cl.retryAdvice = "it is safe to retry the import"
		return cl.suppressFile(ctx, p, &importOptions{name: *file, column: *column, body: body, dryRun: *dryRun, asJSON: *asJSON})
	}
	text, _ := json.Marshal(body) // strings always encode
	return cl.requestAndPrintSuppression(ctx, p, *asJSON, http.MethodPost, "/v1/suppressions", text)
}

func (c command) unsuppress(ctx context.Context, p *process, args []string) error {
	f := c.flags()
	server := serverFlag(f)
	why := f.String("why", "", "`text` that records why the suppression was removed")
	asJSON := f.Bool("json", false, "print the suppression as JSON")
	got, err := c.parse(f, args, "ID")
	if err != nil {
		return err
	}
	id := got[0]
	if !strings.HasPrefix(id, notifier.SuppressionPrefix) || strings.ContainsAny(id, "/?#%") {
		return usageErrorf(`unsuppress: invalid ID %q: suppression IDs have the form %s…; "notifier suppressions" lists them`, id, notifier.SuppressionPrefix)
	}
	path := "/v1/suppressions/" + id
	if *why != "" {
		path += "?why=" + url.QueryEscape(*why)
	}
	cl, err := newClient(*server, p)
	if err != nil {
		return err
	}
	cl.retryAdvice = "the suppression may have been removed; it is safe to retry"
	return cl.requestAndPrintSuppression(ctx, p, *asJSON, http.MethodDelete, path, nil)
}

// requestAndPrintSuppression makes a request that returns one suppression, and prints it.
func (c *client) requestAndPrintSuppression(ctx context.Context, p *process, asJSON bool, method, path string, body []byte) error {
	a, err := c.call(ctx, method, path, nil, body, 0)
	if err != nil {
		return err
	}
	var one suppressionView
	if err := json.Unmarshal(a.Body, &one); err != nil || one.ID == "" {
		return errors.New("unexpected response: not a suppression; check that -server points to a notifier of this version")
	}
	warnAboutSecretTypes(p.stderr, one.BlocksSecretTypes)
	switch {
	case asJSON:
		fmt.Fprintf(p.stdout, "%s\n", a.Body)
		return nil
	case method == http.MethodDelete:
		fmt.Fprint(p.stdout, "removed  ")
	}
	printSuppression(p.stdout, &one)
	return nil
}

// warnAboutSecretTypes prints a warning if a new suppression blocks types such as login codes.
func warnAboutSecretTypes(w io.Writer, types []string) {
	if len(types) == 0 {
		return
	}
	fmt.Fprintf(w, "warning: this blocks types with codes or other secrets, which can lock recipients out: %s\n", phrase.Printable(phrase.List(types)))
	fmt.Fprintln(w, "With -cause unsubscribe or complaint, ignore_unsubscribes or ignore_complaints in a policy exempts its type, unless -type names it.")
	fmt.Fprintln(w, "Adding a suppression with another cause does not replace this one.")
}

// suppressions lists all suppressions that match the flags.
func (c command) suppressions(ctx context.Context, p *process, args []string) error {
	f := c.flags()
	server := serverFlag(f)
	query := url.Values{"limit": {"500"}}
	given := suppressionFields(f)
	ended := f.Bool("ended", false, "list removed suppressions, including who removed them and why")
	asJSON := f.Bool("json", false, "print the list as JSON")
	if _, err := c.parse(f, args); err != nil {
		return err
	}
	for name, value := range given {
		query.Set(name, value)
	}
	if *ended {
		query.Set("ended", "true")
	}
	cl, err := newClient(*server, p)
	if err != nil {
		return err
	}
	cl.warnings = p.stderr
	list := []json.RawMessage{}
	for more := true; more; {
		a, err := cl.call(ctx, http.MethodGet, "/v1/suppressions?"+query.Encode(), nil, nil, 0)
		if err != nil {
			return err
		}
		var page struct {
			Suppressions []json.RawMessage `json:"suppressions"`
			NextCursor   string            `json:"next_cursor"`
		}
		if json.Unmarshal(a.Body, &page) != nil {
			return errNoSuppressions
		}
		for _, raw := range page.Suppressions {
			var one suppressionView
			switch {
			case *asJSON:
				list = append(list, raw)
				continue
			case json.Unmarshal(raw, &one) != nil:
				return errNoSuppressions
			}
			printSuppression(p.stdout, &one)
			list = append(list, nil)
		}
		query.Set("cursor", page.NextCursor)
		more = page.NextCursor != ""
	}
	switch {
	case *asJSON:
		err = json.NewEncoder(p.stdout).Encode(map[string]any{"suppressions": list})
	case len(list) == 0:
		fmt.Fprintln(p.stdout, "no matching suppressions")
	}
	filter := notifier.SuppressionFilter{
		Address: given["address"],
		Channel: notifier.Channel(given["channel"]),
		Type:    given["type"],
		Cause:   notifier.SuppressionCause(given["cause"]),
		Ended:   *ended,
	}
	cl.reportRecipientSuppressions(ctx, p.stderr, filter, len(list))
	return err
}

var errNoSuppressions = errors.New("unexpected response: not a suppression list; check that -server points to a notifier of this version")

func printSuppression(w io.Writer, one *suppressionView) {
	fmt.Fprint(w, phrase.Printable(one.ID))
	for _, s := range []struct{ name, value string }{
		{"address", one.Address}, {"recipient", one.Recipient}, {"channel", string(one.Channel)}, {"type", one.Type},
	} {
		printIfSet(w, "  "+s.name+" %s", s.value)
	}
	fmt.Fprintf(w, "  since %s  %s, by %s", formatTime(&one.Since), phrase.Printable(string(one.Cause)), phrase.Printable(one.By))
	printIfSet(w, " (message to %s)", one.DeliveryRecipient)
	printIfSet(w, ": %s", one.Evidence)
	if !one.EndedAt.IsZero() {
		fmt.Fprintf(w, "; removed %s, by %s", formatTime(&one.EndedAt), phrase.Printable(one.EndedBy))
	}
	printIfSet(w, ": %s", one.EndedWhy)
	fmt.Fprintln(w)
}
