package service_test

import (
	"encoding/json"
	"testing"
)

func TestAllowlist(t *testing.T) {
	t.Parallel()
	sim := startSimulator(t)
	accounts, to := simulatedAccounts(sim, ""), sixAddresses(sim)
	n := startNode(t, accounts+`only: ["*@example.com", "+1555*"]`, allChannels...)
	for _, typ := range []string{"claim_first", "send_first"} {
		n.expect(`"counts":{"sent":2,"suppressed":4}`, postNotification, message(typ, typ, to))
	}

	// A backlog is checked against the list that is active when it is sent.
	var pause struct{ ID string }
	noError(t, json.Unmarshal([]byte(n.expect(`"id"`, "POST /v1/pauses", `{"type": "send_first"}`)), &pause))
	backlog := message("send_first", "backlog", `"email": [{"address": "ann@example.com"}]`)
	n.expect(`"counts":{"pending":1}`, postNotification, backlog, "Prefer", "")
	n.reload(accounts + `only: ["*@example.org"]`)
	n.expect(pause.ID, "DELETE /v1/pauses/"+pause.ID, "")
	n.expect(`"reason":"not_allowed"`, postNotification, backlog)
	if got := len(sim.Effects()); got != 4 {
		t.Errorf("the provider received %d messages, want 4", got)
	}

	n.reload(accounts)
	n.expect(`"counts":{"sent":6}`, postNotification, message("claim_first", "unrestricted", to))
}
