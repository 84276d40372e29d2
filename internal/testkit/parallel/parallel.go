// Package parallel limits how many tests of a package run at once.
package parallel

import (
	"flag"
	"runtime"
	"strconv"
)

// maxTests keeps tests within the 200 connections of their shared Postgres server. Each ledger opens up to 12. It also
// keeps servers and processes from starving each other if the machine reports more CPUs than the tests may use.
const maxTests = 8

// Limit lowers the default of -parallel, which is the number of CPUs. Call it in TestMain, before m.Run. A value that
// TestMain or the command line sets takes precedence.
func Limit() {
	const name = "test.parallel"
	isSet := false
	flag.Visit(func(f *flag.Flag) { isSet = isSet || f.Name == name })
	if isSet {
		return
	}
	if err := flag.Set(name, strconv.Itoa(min(runtime.GOMAXPROCS(0), maxTests))); err != nil {
		panic(err)
	}
}
