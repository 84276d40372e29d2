package suppression

import (
	"cmp"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier/internal/storage/ledger"
)

var (
	viaMain   = source{account: "main", sender: "+15005550006"}
	viaBackup = source{account: "backup"}
	viaOther  = source{account: "other"}

	chosenAt   = time.Unix(1_700_000_000, 0)
	justBefore = chosenAt.Add(-time.Second)
	justAfter  = chosenAt.Add(time.Second)
)

// decisionCase is an opt-out at chosenAt, and by default a message of the type offer from viaMain, with viaBackup as its backup.
type decisionCase struct {
	name string
	out  Choice
	in   Choice
	msg  message
	want effect
}

func checkDecisions(t *testing.T, sms bool, cases []decisionCase) {
	t.Helper()
	names := []string{allow: "allow", holdBackup: "hold the backup", block: "block"}
	for _, tc := range cases {
		tc.out.kind = cmp.Or(tc.out.kind, ledger.OptOut)
		tc.out.chosenAt = chosenAt
		tc.out.storedAt = chosenAt
		tc.in.kind = ledger.OptIn
		tc.in.chosenAt = cmp.Or(tc.in.chosenAt, justAfter)
		tc.msg.sms = sms
		tc.msg.typ = "offer"
		tc.msg.own = cmp.Or(tc.msg.own, viaMain)
		tc.msg.backup = cmp.Or(tc.msg.backup, viaBackup)
		if got := decide(&tc.out, records{&tc.in}, &tc.msg); got != tc.want {
			t.Errorf("%s: got %s, want %s", tc.name, names[got], names[tc.want])
		}
	}
}

func TestDecide_SMS(t *testing.T) {
	t.Parallel()
	stop := Choice{via: viaMain}
	informal := Choice{kind: ledger.OptOutExceptCodes, via: viaMain}
	code := message{code: true}
	renamed := source{account: "former", sender: viaMain.sender}
	refusal := Choice{listed: true, refusal: true, typ: "offer", via: viaMain}
	firstHop := message{code: true, hopsSoFar: []source{viaMain, viaBackup}, laterHops: []source{viaOther, viaBackup, renamed}}
	fallback := message{code: true, earlierHops: []source{viaOther}}
	listedReply := func(via source) Choice { return Choice{listed: true, typ: "offer", via: via} }
	checkDecisions(t, true, []decisionCase{
		{name: "STOP", out: stop, want: block},
		{name: "STOP, code", out: stop, msg: code, want: block},
		{name: "STOP to another number", out: Choice{via: viaOther}, want: allow},
		{name: "STOP to the same number under another name", out: Choice{via: renamed}, want: block},
		{name: "STOP to the account's former number", out: Choice{via: source{account: "main", sender: "+15005550001"}}, want: block},
		{name: "only a START", out: Choice{kind: ledger.OptIn, via: viaMain}, want: allow},
		{name: "later START", out: stop, in: Choice{via: viaMain}, want: allow},
		{name: "earlier START", out: stop, in: Choice{via: viaMain, chosenAt: justBefore}, want: block},
		{name: "START to the backup", out: stop, in: Choice{via: viaBackup}, want: block},

		{name: "STOP to the backup", out: Choice{via: viaBackup}, want: holdBackup},
		{name: "STOP to the backup that sent the type", out: Choice{via: viaBackup}, msg: message{prompted: true, code: true}, want: block},
		{name: "STOP to a standby", out: Choice{via: viaBackup}, msg: message{standby: true}, want: block},
		{name: "STOP to a standby, code", out: Choice{via: viaBackup}, msg: message{standby: true, code: true}, want: holdBackup},
		{name: "ambiguous reply to a standby", out: Choice{kind: ledger.OptOutOfBackups, via: viaBackup}, msg: message{standby: true}, want: holdBackup},

		{name: "refusal", out: refusal, want: block},
		{name: "refusal, code", out: refusal, msg: code, want: holdBackup},
		{name: "refusal by the backup, code", out: Choice{listed: true, refusal: true, typ: "offer", via: viaBackup}, msg: code, want: allow},
		{name: "refusal, code, backup with the same number", out: refusal, msg: message{backup: renamed, code: true}, want: holdBackup},
		{name: "refusal without an account, code", out: Choice{listed: true, refusal: true, typ: "offer"}, msg: code, want: holdBackup},
		{name: "listed reply, code", out: Choice{listed: true, typ: "offer", via: viaMain}, msg: code, want: block},
		{name: "added by a person, code", out: Choice{listed: true, byPerson: true}, msg: code, want: block},
		{name: "informal reply", out: informal, want: block},
		{name: "informal reply, code", out: informal, msg: code, want: allow},

		{name: "STOP to a later hop", out: Choice{via: viaOther}, msg: firstHop, want: allow},
		{name: "listed STOP to a later hop", out: listedReply(viaOther), msg: firstHop, want: holdBackup},
		{name: "listed STOP to a later hop with the same number", out: listedReply(renamed), msg: firstHop, want: block},
		{name: "listed STOP to a backup of both hops", out: listedReply(viaBackup), msg: firstHop, want: block},
		{name: "listed STOP to an account outside the route", out: listedReply(source{account: "old"}), msg: firstHop, want: block},
		{name: "added by a person, first hop", out: Choice{listed: true, byPerson: true}, msg: firstHop, want: block},

		{name: "STOP to an earlier hop", out: Choice{via: viaOther}, msg: fallback, want: block},
		{name: "STOP and START to an earlier hop", out: Choice{via: viaOther}, in: Choice{via: viaOther}, msg: fallback, want: allow},
		{name: "STOP to an earlier hop, START to this one", out: Choice{via: viaOther}, in: Choice{via: viaMain}, msg: fallback, want: block},
		{name: "informal reply to an earlier hop, code", out: Choice{kind: ledger.OptOutExceptCodes, via: viaOther}, msg: fallback, want: allow},
		{name: "ambiguous reply to an earlier hop", out: Choice{kind: ledger.OptOutOfBackups, via: viaOther}, msg: fallback, want: allow},

		{name: "ambiguous reply", out: Choice{kind: ledger.OptOutOfBackups, via: viaMain}, msg: message{prompted: true}, want: holdBackup},
		{name: "listed for this type", out: Choice{listed: true, typ: "offer", via: viaOther}, want: block},
		{name: "listed for another type", out: Choice{listed: true, typ: "news", via: viaMain}, want: holdBackup},
		{name: "listed, later START", out: Choice{listed: true, typ: "offer", via: viaMain}, in: Choice{via: viaMain}, want: allow},
		{name: "added by a person, later START", out: Choice{listed: true, byPerson: true}, in: Choice{via: viaMain}, want: block},
		{name: "removed by a person", out: stop, msg: message{removedAt: justAfter}, want: allow},
		{name: "STOP after a removal", out: stop, msg: message{removedAt: justBefore}, want: block},
	})
}

func TestDecide_Email(t *testing.T) {
	t.Parallel()
	news := Choice{via: viaMain, list: "news"}
	linked := message{hasLink: true}
	checkDecisions(t, false, []decisionCase{
		{name: "its own type", out: news, msg: message{prompted: true}, want: block},
		{name: "code", out: news, msg: message{prompted: true, code: true}, want: allow},
		{name: "another type", out: news, want: allow},
		{name: "another type with a link", out: news, msg: linked, want: holdBackup},
		{name: "another account", out: Choice{via: viaOther}, msg: linked, want: allow},
		{name: "rejoined", out: news, in: news, msg: linked, want: allow},
		{name: "rejoined only one topic", out: news, in: Choice{via: viaMain, list: "news", topic: "a"}, msg: linked, want: holdBackup},
		{name: "rejoined another list", out: news, in: Choice{via: viaMain, list: "tips"}, msg: linked, want: holdBackup},
		{name: "listed for this type", out: Choice{listed: true, typ: "offer", via: viaMain}, want: block},
		{name: "listed for another type", out: Choice{listed: true, typ: "news", via: viaMain}, in: Choice{via: viaMain}, want: holdBackup},
		{name: "added by a person for another type", out: Choice{listed: true, typ: "news", byPerson: true}, msg: linked, want: allow},
	})
}

func TestMatchTopic(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		left, own, topic string
		covered          bool
	}{
		{"", "", "", true},
		{"", "a", "a", true},
		{"a b", "b", "b", true},
		{"a", "b", "", false},
		{"a", "", "a", true},
		{"a b", "", "", true},
	} {
		if topic, covered := matchTopic(strings.Fields(tc.left), strings.Fields(tc.own)); topic != tc.topic || covered != tc.covered {
			t.Errorf("%+v: got %q, %t", tc, topic, covered)
		}
	}
}
