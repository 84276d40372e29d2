package sqlite

import "github.com/notifier/notifier"

// redrivenStep separates the row numbers of one notification's redrives. It exceeds any ordinary row
// number. See 0007_acts.sql.
const redrivenStep = 1 << 40

// These SQL expressions compute the row number (notification.n) of the notification that owns queue row q or outcome
// row o.
const (
	queueParentSQL   = `((q.d - q.ordinal) & 1099511627775)`
	outcomeParentSQL = `((o.d - o.ordinal) & 1099511627775)`
	// parentSQL computes notification.n in a statement that reads only queue or only outcome.
	parentSQL = `((d - ordinal) & 1099511627775)`
)

// notificationRowNumber returns notification.n for the delivery with row number d and ordinal ch.
func notificationRowNumber(d, ch int64) int64 { return (d - ch) & (redrivenStep - 1) }

// redriveRowNumber returns delivery.d for a redrive with ordinal ch in notification n.
func redriveRowNumber(n, ch int64) int64 { return n + ch - ch*redrivenStep }

// originalDeliveryID returns the ID of the delivery that id redrives. next is the column redrive_of plus one, or 0 if
// id is not a redrive, in which case the result is the zero ID.
func originalDeliveryID(id notifier.DeliveryID, next int64) notifier.DeliveryID {
	if next == 0 {
		return notifier.DeliveryID{}
	}
	return notifier.DeliveryID{Notification: id.Notification, Ordinal: uint16(next - 1)}
}
