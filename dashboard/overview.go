package dashboard

import (
	"context"
	"errors"
	"time"

	"github.com/notifier/notifier"
)

// overviewPage says what is worst now, and what the last day was like.
type overviewPage struct {
	// Worst is what stands first; nil: all is well.
	Worst *finding
	Also  []finding
	// More is how many there are beside these.
	More int
	// Day is nil where Untold says why there are no numbers.
	Day      *day
	Untold   string
	Accounts []accountRow
	// Blind says that nobody can tell what waits for a person: then all that is known
	// to be well is that nothing is stopped.
	Blind bool
}

// findingsShown is how many findings the overview has room for.
const findingsShown = 8

// overview shows the worst thing now, and the last day in numbers.
func (d *Dashboard) overview(v *request) (result, error) {
	body := &overviewPage{Accounts: d.accounts(v.now)}
	since := v.now.UTC().Truncate(tallyStep).Add(tallyStep - tallyTime)
	tallies := async(func() ([]notifier.Tally, error) { return d.talliesSince(v, since) })
	all, blind := d.findings(v)
	body.Blind = blind
	if len(all) > 0 {
		shown := min(len(all), findingsShown)
		body.Worst, body.Also, body.More = &all[0], all[1:shown], len(all)-shown
	}
	if d.cfg.Tallier == nil {
		body.Untold = "This ledger cannot tell what became of the deliveries of a day. The metrics count them."
		return result{page: "overview", title: "Overview", body: body}, nil
	}
	list, err := tallies()
	if err != nil {
		body.Untold = d.untold(v, err)
	} else {
		body.Day = sumUp(list, v.who, since, v.now)
	}
	return result{page: "overview", title: "Overview", body: body}, nil
}

// talliesSince counts what became of the tenant's deliveries, if the ledger can.
func (d *Dashboard) talliesSince(v *request, since time.Time) ([]notifier.Tally, error) {
	if d.cfg.Tallier == nil {
		return nil, nil
	}
	return d.tallies.get(v.Context(), v.who.Tenant, func(ctx context.Context) ([]notifier.Tally, error) {
		return d.cfg.Tallier.Tallies(ctx, v.who.Tenant, since, tallyStep)
	})
}

// untold says why a part of a page is missing.
func (d *Dashboard) untold(v *request, err error) string {
	if own, ok := errors.AsType[*notifier.Error](err); ok && own.Code == notifier.CodeNotFound {
		return "This ledger cannot tell."
	}
	d.report(v.Request, err)
	return "This cannot be read now: the ledger does not answer."
}

// accountRow is a provider account.
type accountRow struct {
	notifier.AccountView
	Tone, Says   string
	Since, Until timestamp
}
