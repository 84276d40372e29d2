package calls

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/request"
)

// Regions describes installations that have separate ledgers. The zero value is an
// installation without regions.
type Regions struct {
	// Local is the name of this region.
	Local string
	// URLs maps region names to base URLs. It need not contain Local.
	URLs map[string]string
	// Homes maps tenants to the region of their requests that have no home field.
	Homes map[string]string
}

// Names returns the sorted names of all regions.
func (r Regions) Names() []string {
	names := slices.AppendSeq([]string{r.Local}, maps.Keys(r.URLs))
	slices.Sort(names)
	return slices.Compact(names)
}

// CheckHome returns an error unless this region may store a request with the given home
// field. An empty home stands for the tenant's.
func (d *Desk) CheckHome(who *Caller, home string) error {
	r := &d.Regions
	home = cmp.Or(home, r.Homes[who.Tenant], r.Local)
	if home == r.Local {
		return nil
	}
	if r.Local == "" {
		return invalid("home", "this server has no region; omit home, or set region in the server's configuration")
	}
	url, known := r.URLs[home]
	if !known {
		return invalid("home", fmt.Sprintf("unknown region %q; allowed: %s", request.Clip(home), strings.Join(r.Names(), ", ")))
	}
	return &notifier.Error{Code: notifier.CodeWrongRegion, Field: "home", Details: map[string]any{"home": home, "url": url},
		Message: fmt.Sprintf("this server is in region %s, but the request's home is %s; send it to %s", r.Local, home, url)}
}
