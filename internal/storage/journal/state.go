package journal

import (
	"encoding/json"
	"time"
)

// State is what a ledger stores about its journal.
type State struct {
	// Name selects the journal. It is empty, unless the ledger was resumed by force beside a running copy. That copy
	// keeps the earlier journal, so that neither gets the other's cancellations at its next restore.
	Name string
	// Position is where a replay starts. The ledger has every commit that was journaled up to it. Zero is the start of
	// the journal.
	Position Position
	// Skips applies to the next replay.
	Skips []Skip
	// Repair sums up the replays during the latest ledger_rewound pause.
	Repair Repair
	// LostUntil is the latest Record.KeepUntil among the records of missing deliveries, or zero if there are none.
	LostUntil time.Time
}

// Decode sets Skips and Repair from their columns.
func (s *State) Decode(skips, repair string) error {
	if err := json.Unmarshal([]byte(skips), &s.Skips); err != nil {
		return err
	}
	return json.Unmarshal([]byte(repair), &s.Repair)
}

// Repair sums up what the journal has repaired. Zero times are unknown.
type Repair struct {
	// Pause is the ID of the ledger_rewound pause.
	Pause string `json:"pause"`
	// GapStart is when the restored ledger ends, and Until is when the journal ends.
	GapStart time.Time `json:"gap_start"`
	Until    time.Time `json:"until"`

	Sends         int `json:"sends"`
	OptOuts       int `json:"opt_outs"`
	Cancellations int `json:"cancellations"`
	Erasures      int `json:"erasures"`
	// Unknown counts the permits without a result.
	Unknown int `json:"unknown"`

	// Flaw is a clause that explains why the journal does not cover the gap, or "".
	Flaw string `json:"flaw"`
	// Failure is the error that prevented the last replay, or "".
	Failure string `json:"failure"`
}

// Progress is the result of a replay.
type Progress struct {
	// From is the ledger's position before the replay, and To the new one.
	From, To Position
	Repair   Repair
	// Report is the text for notifier.Pause.Report.
	Report string
}

// EncodeColumn returns the JSON of a Change, a Repair or a list of skips.
func EncodeColumn[T *Change | Repair | []Skip](value T) string {
	text, _ := json.Marshal(value) // these types always encode
	return string(text)
}

// DecodeChange sets the fields that the column unjournaled.body holds.
func DecodeChange(body string, c *Change) error { return json.Unmarshal([]byte(body), c) }
