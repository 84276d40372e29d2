package sqlite

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"fmt"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/addressee"
)

// Addressees returns the addressee of each delivery of a tenant's notifications.
func (l *Ledger) Addressees(ctx context.Context, tenant string, ids []notifier.ID) (out []addressee.Addressee, err error) {
	const find = `SELECT x.nid, x.ordinal, n.type, n.recipient, ` + addressValueSQL + `, ` + isCopySQL + `
		FROM (SELECT o.nid, o.ordinal, o.d, ` + outcomeParentSQL + ` AS n FROM json_each(?1) s CROSS JOIN outcome o ON o.nid = unhex(s.value)
			UNION ALL SELECT q.nid, q.ordinal, q.d, ` + queueParentSQL + ` FROM json_each(?1) s CROSS JOIN queue q ON q.nid = unhex(s.value)) x
		CROSS JOIN notification n ON n.n = x.n CROSS JOIN delivery d ON d.d = x.d CROSS JOIN lane l ON l.id = d.lane WHERE n.tenant = ?2`
	wanted := make([]string, len(ids))
	for i, id := range ids {
		wanted[i] = hex.EncodeToString(id[:])
	}
	list, err := json.Marshal(wanted)
	if err != nil {
		return nil, fmt.Errorf("encode notification IDs: %w", err)
	}
	return queryAll(ctx, l.reads, "read addressees", find, func(a *addressee.Addressee, scan func(...any) error) error {
		var nid []byte
		err := scan(&nid, &a.Delivery.Ordinal, &a.Type, &a.Recipient, &a.Address, &a.Copy)
		a.Delivery.Notification = idFromBytes(nid)
		return err
	}, string(list), tenant)
}
