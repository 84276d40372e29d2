package ledgertest

import "context"

type regionBinder interface {
	BindRegion(ctx context.Context, name string) (string, error)
}

var regionRows = []row{
	{"the first name is permanent", func(w *world) {
		for _, step := range []struct{ name, want string }{{"", ""}, {"eu", "eu"}, {"eu", "eu"}, {"us", "eu"}, {"", "eu"}} {
			if got, err := optional[regionBinder](w).BindRegion(w.ctx, step.name); err != nil || got != step.want {
				w.Fatalf("BindRegion(%q) = %q, %v; want %q", step.name, got, err, step.want)
			}
		}
	}},
}
