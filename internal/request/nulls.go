package request

import (
	"maps"
	"slices"

	"github.com/notifier/notifier"
)

// identify notes in an intent by what its copies are known. A datum that is null says
// the same as one that is left out: which of them a program writes changes with its
// libraries. Older versions told the two apart, and have stored what they made of it.
func identify(in *notifier.Intent, req *notifier.Request) (err error) {
	lean := *req
	if data, had := withoutNulls(req.Data); had {
		lean.Data, _ = data.(map[string]any)
		if in.FormerFingerprint, _, err = fingerprint(req); err != nil {
			return err
		}
	}
	in.Fingerprint, in.Parts, err = fingerprint(&lean)
	return err
}

// withoutNulls leaves out the members of objects that are null, at any depth, and
// reports whether there were some. In a list a null keeps its place. What it is given
// stays as it is.
func withoutNulls(v any) (lean any, had bool) {
	switch v := v.(type) {
	case map[string]any:
		kept := v
		for name, below := range v {
			less, some := withoutNulls(below)
			if below != nil && !some {
				continue
			}
			if !had {
				kept, had = maps.Clone(v), true
			}
			if kept[name] = less; below == nil {
				delete(kept, name)
			}
		}
		return kept, had
	case []any:
		kept := v
		for i := range v {
			if less, some := withoutNulls(v[i]); some {
				if !had {
					kept, had = slices.Clone(v), true
				}
				kept[i] = less
			}
		}
		return kept, had
	}
	return v, false
}
