package cli

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/text/phrase"
	"github.com/notifier/notifier/internal/text/timestamp"
	"github.com/notifier/notifier/internal/tools/apiclient"
)

// act is a command that does something about deliveries: one by its id, or all that
// its filter selects.
type act struct {
	c      command
	p      *process
	parsed *flag.FlagSet
	// id is the one that is named; empty: filter selects.
	id          string
	filter      map[string]string
	server, why *string
	dryRun      *bool
	yes         *bool
	asJSON      *bool
	// includeRedrivesBefore is the value of -include-redrives-before, in RFC 3339 format.
	includeRedrivesBefore string
}

// newAct defines the flags that all such commands have.
func (c command) newAct(p *process) *act {
	f := c.flags()
	a := &act{c: c, p: p, server: serverFlag(f), filter: map[string]string{}, parsed: f}
	for name, usage := range map[string]string{
		"type": "filter by message `type`", "channel": "filter by `channel`, such as email", "state": "filter by `state`, such as unknown; required to resolve or redrive expired or rejected deliveries by filter",
		"reason": "filter by `reason`, such as reply_lost", "recipient": "filter by `recipient`", "address": "filter by complete `address`",
		"account": "filter by provider `account`, such as main", "fanout": "filter by fan-out `id`",
	} {
		f.Func(name, usage, func(s string) error { return a.selects(name, s) })
	}
	for name, usage := range map[string]string{
		"since": "select notifications accepted at or after this `time`, such as 2026-12-01T09:00:00Z or 2h for two hours ago (default: seven days; no limit for cancel)",
		"until": "select notifications accepted before this `time`, in the same format as -since",
	} {
		f.Func(name, usage, func(s string) error {
			at, err := parseTime(s, time.Now(), past)
			if err != nil {
				return err
			}
			return a.selects(name, at.Format(time.RFC3339Nano))
		})
	}
	a.why = f.String("why", "", "record this `text` as the reason")
	a.dryRun = f.Bool("dry-run", false, "show the result without changing anything")
	a.yes = f.Bool("yes", false, "skip the confirmation prompt when using a filter")
	a.asJSON = f.Bool("json", false, "print the response as JSON")
	return a
}

// defineIncludeRedrives defines -include-redrives-before. It does not accept a duration,
// which would select a different set each time the command runs.
func (a *act) defineIncludeRedrives() {
	a.parsed.Func("include-redrives-before", "include deliveries that a redrive created before this past `time`, such as 2026-12-01T09:00:00Z; by default a filter skips all deliveries created by a redrive", func(s string) error {
		t, err := timestamp.Parse(s)
		if err != nil {
			return errors.New("must be an absolute time such as 2026-12-01T09:00:00Z, so that a retry selects the same deliveries")
		}
		a.includeRedrivesBefore = t.Format(time.RFC3339Nano)
		return nil
	})
}

func (a *act) selects(name, value string) error {
	if value == "" {
		return errors.New("must not be empty; omit the flag to match everything")
	}
	a.filter[name] = value
	return nil
}

// parse reads the arguments, which name deliveries in one way: by an id with a
// prefix, by a filter, or by another flag.
func (a *act) parse(args []string, prefix string, others ...*string) error {
	got, err := a.c.parse(a.parsed, args, "[ID]")
	if err != nil {
		return err
	}
	named := 0
	for _, o := range others {
		if *o != "" {
			named++
		}
	}
	if len(got) == 1 {
		a.id = got[0]
		named++
		if !strings.HasPrefix(a.id, prefix) || strings.ContainsAny(a.id, "/?#%") {
			return wrongUsage(`%s: %q is not an id such as %s…; find the id with "notifier status"`, a.c.name, a.id, prefix)
		}
	}
	if len(a.filter) > 0 {
		named++
	}
	if a.includeRedrivesBefore != "" && a.id != "" {
		return wrongUsage("%s: -include-redrives-before requires a filter, not an id", a.c.name)
	}
	if named != 1 {
		return wrongUsage("%s requires either an id or a filter; usage: notifier %s %s", a.c.name, a.c.name, a.c.args)
	}
	return nil
}

func (a *act) client() (*client, error) {
	cl, err := newClient(*a.server, a.p.getenv)
	if err == nil {
		cl.unclear = "the action may have been partly applied; it is safe to run the command again"
	}
	return cl, err
}

// post says what is to be done and reads the answer into out.
func (a *act) post(ctx context.Context, path string, body map[string]any, out any) (*apiclient.Answer, error) {
	cl, err := a.client()
	if err != nil {
		return nil, err
	}
	if *a.why != "" {
		body["why"] = *a.why
	}
	if *a.dryRun {
		body["dry_run"] = true
	}
	text, err := json.Marshal(body)
	if err != nil {
		return nil, fmt.Errorf("encode request: %w", err)
	}
	got, err := cl.call(ctx, http.MethodPost, path, http.Header{"Content-Type": {"application/json"}}, text, 0)
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(got.Body, out); err != nil {
		return nil, errors.New("cannot parse the response; check that the server runs this version of notifier")
	}
	return got, nil
}

// sums are the counts of all calls that an act on many took.
type sums struct {
	Cancelled  int                `json:"cancelled,omitempty"`
	TooLate    int                `json:"too_late,omitempty"`
	Resolved   int                `json:"resolved,omitempty"`
	Redriven   int                `json:"redriven,omitempty"`
	Already    int                `json:"already,omitempty"`
	Skipped    int                `json:"skipped,omitempty"`
	Refused    int                `json:"refused,omitempty"`
	Refusals   []notifier.Refusal `json:"refusals,omitempty"`
	DryRun     bool               `json:"dry_run,omitempty"`
	NextCursor string             `json:"next_cursor,omitempty"`
}

func (s *sums) add(more *sums) {
	s.Cancelled += more.Cancelled
	s.TooLate += more.TooLate
	s.Resolved += more.Resolved
	s.Redriven += more.Redriven
	s.Already += more.Already
	s.Skipped += more.Skipped
	s.Refused += more.Refused
	s.DryRun = more.DryRun
next:
	for _, r := range more.Refusals {
		for i := range s.Refusals {
			if s.Refusals[i].Detail == r.Detail {
				s.Refusals[i].Count += r.Count
				continue next
			}
		}
		s.Refusals = append(s.Refusals, r)
	}
}

// todo returns the number of deliveries that the action changes. That includes
// deliveries in flight, because a cancellation prevents their retries.
func (s *sums) todo() int { return s.Cancelled + s.TooLate + s.Resolved + s.Redriven }

// String lists what there is of each, for people.
func (s *sums) String() string {
	var out []string
	for _, one := range []struct {
		n    int
		what string
	}{{s.Cancelled, "cancelled"}, {s.Resolved, "resolved"}, {s.Redriven, "redriven"}, {s.TooLate, "already in flight or finished"}, {s.Already, "already done"}, {s.Skipped, "skipped"}, {s.Refused, "not eligible"}} {
		if one.n > 0 {
			out = append(out, fmt.Sprintf("%d %s", one.n, one.what))
		}
	}
	if len(out) == 0 {
		return "no matching deliveries"
	}
	return strings.Join(out, ", ")
}

// onAll counts what the filter selects, asks, and acts on it, call after call.
func (a *act) onAll(ctx context.Context, path string, body map[string]any) (err error) {
	body["filter"] = a.filter
	if a.includeRedrivesBefore != "" {
		body["include_redrives_before"] = a.includeRedrivesBefore
	}
	really := !*a.dryRun
	*a.dryRun = true
	// Cancelling a fan-out also blocks later additions, so it matters even if nothing is
	// pending. With -yes, it is not delayed by a count.
	stopsFanout := really && a.c.name == "cancel" && a.filter["fanout"] != ""
	would := &sums{}
	if !stopsFanout || !*a.yes {
		if would, err = a.each(ctx, path, body); err != nil {
			return err
		}
	}
	total := would
	if stopsFanout || really && would.todo() > 0 {
		if !*a.yes && !a.confirmed(would) {
			return fmt.Errorf("not confirmed, so nothing was changed (planned: %s); add -yes to skip the prompt", would)
		}
		*a.dryRun = false
		delete(body, "dry_run")
		if total, err = a.each(ctx, path, body); err != nil {
			return err
		}
	}
	if *a.asJSON {
		return json.NewEncoder(a.p.stdout).Encode(total)
	}
	if stopsFanout && len(a.filter) == 1 {
		fmt.Fprint(a.p.stdout, "fan-out cancelled: ")
	}
	if total.DryRun && total.todo() > 0 {
		fmt.Fprint(a.p.stdout, "dry run: ")
	}
	fmt.Fprintln(a.p.stdout, total)
	if total.Skipped > 0 {
		fmt.Fprintln(a.p.stdout, "  skipped deliveries were created by a redrive: use -include-redrives-before TIME to include them")
	}
	for _, r := range total.Refusals {
		fmt.Fprintf(a.p.stdout, "  %d not eligible, such as %s: %s\n", r.Count, r.Example, phrase.Printable(r.Detail))
	}
	return nil
}

func (a *act) each(ctx context.Context, path string, body map[string]any) (*sums, error) {
	delete(body, "cursor")
	total := &sums{}
	for {
		var one sums
		if _, err := a.post(ctx, path, body, &one); err != nil {
			if total.todo() > 0 && !*a.dryRun {
				return nil, fmt.Errorf("stopped after %s: %w", total, err)
			}
			return nil, err
		}
		if total.add(&one); one.NextCursor == "" {
			return total, nil
		}
		body["cursor"] = one.NextCursor
	}
}

// confirmed prompts for confirmation. It returns false if stdin is not a terminal.
func (a *act) confirmed(would fmt.Stringer) bool {
	if in, err := os.Stdin.Stat(); err != nil || in.Mode()&os.ModeCharDevice == 0 {
		return false
	}
	fmt.Fprintf(a.p.stderr, "Planned: %s. Continue? [y/N] ", would)
	line, _ := bufio.NewReader(os.Stdin).ReadString('\n')
	said := strings.ToLower(strings.TrimSpace(line))
	return said == "y" || said == "yes"
}
