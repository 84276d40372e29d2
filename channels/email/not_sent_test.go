package email

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/emersion/go-smtp"

	"github.com/notifier/notifier"
)

var vagueSeed = flag.Uint64("vague.seed", 1, "the seed of TestNotSent_NeedsProof")

// proofByCode returns why a reply to the final dot shows by its codes alone that the email was not sent, or "". The
// replies whose text names a cause are listed in replies_test.go.
func proofByCode(reply *smtp.SMTPError) string {
	enhanced := formatEnhancedCode(reply.EnhancedCode)
	switch {
	case reply.Code == 452:
		return "the server had no room to queue the email"
	case strings.HasPrefix(enhanced, "4.1."), strings.HasPrefix(enhanced, "4.2."):
		return "the server declined the sender, or the email's only recipient"
	case strings.HasPrefix(enhanced, "4.7."):
		return "a policy deferred the email, which is how filters greylist after reading it"
	case slices.Contains([]string{"5.1.7", "5.1.8"}, enhanced):
		return "the server does not accept email from this sender"
	case slices.Contains([]string{"5.7.3", "5.7.8", "5.7.9"}, enhanced):
		return "the server does not accept email without valid credentials"
	}
	return ""
}

// claim_first retries an email that is not_sent, so a vague reply to the final dot must never have that outcome.
func TestNotSent_NeedsProof(t *testing.T) {
	t.Parallel()
	var (
		prefixes = []string{"", "", "Error: ", "Transaction failed: ", "Sending failed: ", "Requested action aborted: ", "Relay: "}
		vague    = []string{"", "busy", "server busy", "unavailable", "service unavailable", "temporary failure", "overloaded", "something went wrong"}
		// A breakdown can occur at any point, so it cancels the proof of any code.
		breakdowns = []string{"internal error", "temporary server error", "local error in processing", "storage unavailable",
			"database is locked", "connection terminated", "timeout"}
		advice = []string{"", ", try later", ", please try again later", ". Please retry", "; come back later"}
	)
	random := rand.New(rand.NewPCG(*vagueSeed, 0))
	pick := func(list []string) string { return list[random.IntN(len(list))] }
	check := func(codes, cause string) {
		text := codes + " " + pick(prefixes) + cause + pick(advice)
		reply := parseReply(text)
		got := classifyReply(stageDot, reply, "ann@example.com").Outcome
		switch {
		case slices.Contains(breakdowns, cause) && got != notifier.OutcomeUnknown:
			t.Errorf("%q is %v, want unknown", text, got)
		case got == notifier.OutcomeNotSent && proofByCode(reply) == "":
			t.Errorf("%q is not_sent, but does not prove that the email was not sent", text)
		}
	}
	causes := slices.Concat(vague, breakdowns)
	for _, code := range []int{421, 450, 451, 452, 454, 500, 550, 552, 554} {
		for _, cause := range causes {
			check(fmt.Sprint(code), cause)
			check(fmt.Sprintf("%d %d.3.0", code, code/100), cause)
		}
		for subject := range 8 {
			for detail := range 10 {
				check(fmt.Sprintf("%d %d.%d.%d", code, code/100, subject, detail), pick(causes))
			}
		}
	}
	for code := 400; code < 600; code++ {
		check(fmt.Sprint(code), pick(vague))
	}
}
