// Command setup installs the programs that the tests need, and fails if any is still missing.
//
//	go run ./internal/testkit/servertest/setup [-optional]
//	go run ./internal/testkit/servertest/setup -report FILE
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"

	"github.com/mattn/go-isatty"

	"github.com/notifier/notifier/internal/testkit/programs"
)

func main() {
	optional := flag.Bool("optional", false, "install only the programs of make test, and succeed although some are missing, unless CI is set")
	results := flag.String("report", "", "install nothing, and count the tests that lacked a program in this `file` from go test -json")
	flag.Parse()
	var err error
	if *results != "" {
		err = reportSkipped(*results)
	} else {
		err = installPrograms(*optional)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func installPrograms(optional bool) error {
	err := programs.System{Thorough: !optional}.Install(os.Stderr, isatty.IsTerminal(os.Stdin.Fd()))
	if errors.Is(err, programs.ErrMissing) && optional && !programs.Strict() {
		fmt.Fprintf(os.Stderr, "Skipping the tests that need these %v\n", err)
		return nil
	}
	return err
}

func reportSkipped(file string) error {
	results, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	return programs.System{}.Report(os.Stdout, results)
}
