package main

import (
	"errors"
	"fmt"
	"go/types"
	"slices"
)

// releasedArrays lists the exported arrays that programs already depend on. Do not add to it.
var releasedArrays = []string{
	"ledger.TallySpans", "notifier.AttemptReasons", "notifier.Channels", "notifier.EndReasons", "notifier.PauseCauses",
	"notifier.Priorities", "notifier.States", "notifier.SuppressionCauses", "notifier.WaitReasons",
}

// rejectNewArrays reports exported array variables. The length is part of an array's type, so a released list could
// never grow. Arrays of bytes, such as IDs and digests, are not lists.
func rejectNewArrays(packages []*types.Package) error {
	var errs []error
	for _, p := range packages {
		for _, name := range p.Scope().Names() {
			v, ok := p.Scope().Lookup(name).(*types.Var)
			if name = p.Name() + "." + name; ok && v.Exported() && isList(v.Type()) && !slices.Contains(releasedArrays, name) {
				errs = append(errs, fmt.Errorf("%s is an exported array, whose length could never change: export a function that returns a slice", name))
			}
		}
	}
	return errors.Join(errs...)
}

// isList reports whether t is an array of anything but bytes, or a pointer to one.
func isList(t types.Type) bool {
	if p, ok := t.Underlying().(*types.Pointer); ok {
		t = p.Elem()
	}
	a, ok := t.Underlying().(*types.Array)
	return ok && !types.Identical(a.Elem(), types.Typ[types.Byte])
}
