package deliverytest

import "github.com/notifier/notifier"

// Pause creates a pause and returns it as stored.
func (w *World) Pause(p notifier.Pause) notifier.Pause {
	w.T.Helper()
	got, err := w.Engine.Pause(p)
	if err != nil {
		w.T.Fatalf("pause: %v", err)
	}
	return got
}

// Resume ends a pause.
func (w *World) Resume(id string) {
	w.T.Helper()
	if _, err := w.Engine.Resume(id, "ann", "all is well"); err != nil {
		w.T.Fatalf("resume: %v", err)
	}
}

// Redrive redrives a delivery as an operator would, and returns the engine's results.
func (w *World) Redrive(id notifier.DeliveryID) (*notifier.DeliveryState, bool, error) {
	return w.Engine.Redrive(w.T.Context(), "default", notifier.Redrive{ID: id, By: "ann", Why: "provider fixed"})
}

// Suppress creates a suppression and returns it as stored.
func (w *World) Suppress(s notifier.Suppression) notifier.Suppression {
	w.T.Helper()
	s.Tenant = "default"
	got, err := w.Engine.Suppress(s)
	if err != nil {
		w.T.Fatal(err)
	}
	return got
}

// Unsuppress lifts a suppression.
func (w *World) Unsuppress(id string) {
	w.T.Helper()
	if _, err := w.Engine.Unsuppress("default", id, "ann", "a mistake"); err != nil {
		w.T.Fatal(err)
	}
}

// NewSelection selects the deliveries that match f for a bulk action.
func NewSelection(f notifier.Filter) notifier.Selection {
	return notifier.Selection{Tenant: "default", Filter: f}
}
