package config

import (
	"maps"
	"slices"
	"strings"

	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/text/serverurl"
)

// Region describes an installation with its own ledger.
type Region struct {
	// URL is the base URL of the region's HTTP API.
	URL string `yaml:"url"`
}

// HomeRegions returns the regions and the tenants' homes.
func (f *File) HomeRegions() calls.Regions {
	r := calls.Regions{Local: f.Region, URLs: map[string]string{}, Homes: map[string]string{}}
	for name, region := range f.Regions {
		r.URLs[name] = strings.TrimRight(region.URL, "/")
	}
	for name, tenant := range f.Tenants {
		r.Homes[name] = tenant.Home
	}
	return r
}

func (c *checker) checkRegions() {
	const badName = "invalid region name %q: use up to 64 lowercase letters, digits, hyphens and underscores"
	const noRegion = "requires region, the name of this installation's region"
	// The ledger keeps the name permanently, so a typo must be caught before the first start.
	_, listed := c.Regions[c.Region]
	switch {
	case c.Region == "" && len(c.Regions) > 0:
		c.addError(at("regions"), noRegion)
	case c.Region != "" && !accountName.MatchString(c.Region):
		c.addError(at("region"), badName, c.Region)
	case len(c.Regions) > 0 && !listed:
		c.addError(at("region"), "%q is not in regions; add it there, or use one of: %s", c.Region, strings.Join(slices.Sorted(maps.Keys(c.Regions)), ", "))
	}
	all, nameOf := c.HomeRegions(), map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(all.URLs)) {
		base := all.URLs[name]
		switch {
		case !accountName.MatchString(name):
			c.addError(at("regions", name), badName, name)
		case !isBaseURL(base):
			c.addError(at("regions", name, "url"), "must be an http or https URL without credentials, query or fragment, such as https://eu.notify.example.com")
		case nameOf[base] != "":
			c.addError(at("regions", name, "url"), "is also the URL of region %s; each region needs its own", nameOf[base])
		}
		nameOf[base] = name
	}
	for _, tenant := range slices.Sorted(maps.Keys(all.Homes)) {
		switch home := all.Homes[tenant]; {
		case home == "", c.isSkipped("region") && len(c.Regions) == 0:
		case c.Region == "":
			c.addError(at("tenants", tenant, "home"), noRegion)
		case !slices.Contains(all.Names(), home):
			c.addError(at("tenants", tenant, "home"), "unknown region %q; allowed: %s", home, strings.Join(all.Names(), ", "))
		}
	}
}

func isBaseURL(s string) bool {
	u, err := serverurl.ParseHTTP(s)
	return err == nil && u.User == nil && !strings.ContainsAny(s, "?# ")
}
