package dashboard_test

import "github.com/notifier/notifier"

// RecordView does nothing, because the tests with a real server cover the audit log.
func (*fake) RecordView(_, _, _ string, _ []notifier.ID) {}
