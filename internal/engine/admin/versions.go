package admin

import (
	"context"
	"log/slog"
	"slices"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/stats"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/reach"
)

// RecordCancellation counts the delivery of a cancellation, which ended in the commit that stored it. It returns the
// notification, or nil if that cannot be read.
func (s *Service) RecordCancellation(ctx context.Context, in *ledger.Intent, stored ledger.Stored) *notifier.Notification {
	d := ledger.Accepted(in, 0, stored.ID, stored.AcceptedAt)
	end := stats.EndOf(&d, notifier.StateCancelled, notifier.ReasonCaller)
	n, err := s.loadNotification(context.WithoutCancel(ctx), in.Tenant, stored.ID)
	if err == nil {
		end.State = n.Deliveries[0].State
		end.Reason = n.Deliveries[0].Reason
	}
	s.stats.RecordEnd(&end)
	s.auditStoppedVersions(context.WithoutCancel(ctx), in.Tenant, stored.ID)
	return n
}

// auditStoppedVersions logs a cancel of each unfinished notification that a cancellation has stopped, so that an operator
// can repeat it after a restore.
func (s *Service) auditStoppedVersions(ctx context.Context, tenant string, cancellation notifier.ID) {
	entities, err := s.loadVersions(ctx, tenant, []notifier.ID{cancellation})
	if err != nil {
		s.log.Warn("cannot list the notifications that a cancellation stopped for the audit log", "id", cancellation, "err", err)
	}
	for _, v := range slices.Concat(entities...) {
		var channels []string
		for _, d := range v.Deliveries {
			if !d.State.Finished() && !slices.Contains(channels, string(d.Channel)) {
				channels = append(channels, string(d.Channel))
			}
		}
		if len(channels) > 0 {
			audit := stats.Action{Name: "cancel", Tenant: tenant, Target: v.ID.String(), By: cancellation.String()}
			audit.Log(s.log, slog.String("reason", string(notifier.ReasonStale)), slog.String("channels", strings.Join(channels, ",")))
		}
	}
}

// CountReplacing counts the deliveries whose notification has replaced an unsent version of its entity. The deliveries
// must be sorted. The count is advice that must not fail a cancel, so an error is only logged.
func (s *Service) CountReplacing(ctx context.Context, tenant string, ids []notifier.DeliveryID) (count int) {
	if len(ids) == 0 {
		return 0
	}
	notifications := make([]notifier.ID, len(ids))
	for i, id := range ids {
		notifications[i] = id.Notification
	}
	entities, err := s.loadVersions(ctx, tenant, slices.Compact(notifications))
	if err != nil {
		s.log.Warn("cannot count the cancelled notifications that replaced earlier versions", "err", err)
	}
	replacing := map[notifier.ID]bool{}
	for _, versions := range entities {
		replacing[versions[0].ID] = len(versions) > 1 && reach.WasReplacedUnsent(versions[1].Notification, versions[0].AcceptedAt)
	}
	for _, id := range ids {
		if replacing[id.Notification] {
			count++
		}
	}
	return count
}

// Version is a notification and the version of its entity.
type Version struct {
	*notifier.Notification
	Number int64
}

// versionSearchLimit is how many of a recipient's latest notifications Versions searches for the newest version.
const versionSearchLimit = 200

// Versions returns the recent versions of n's entity, newest first. It returns nil if n is not among them.
func (s *Service) Versions(ctx context.Context, n *notifier.Notification) ([]Version, error) {
	ids := []notifier.ID{n.ID}
	if n.Recipient != "" { // only the newest version leads to the others
		page, err := s.Search(ctx, notifier.Search{Tenant: n.Tenant, Filter: notifier.Filter{Recipient: n.Recipient}, Limit: versionSearchLimit})
		if err != nil {
			return nil, err
		}
		ids = append(ids, page.IDs...)
	}
	entities, err := s.readEntities(ctx, ids)
	if err != nil {
		return nil, err
	}
	for _, versions := range entities {
		if slices.ContainsFunc(versions, func(v ledger.EntityVersion) bool { return v.ID == n.ID }) {
			found, err := s.withNotifications(ctx, n.Tenant, versions)
			return slices.Concat(found...), err
		}
	}
	return nil, nil
}

// loadVersions returns the recent versions of each entity whose newest notification is among ids, if it has several.
func (s *Service) loadVersions(ctx context.Context, tenant string, ids []notifier.ID) ([][]Version, error) {
	entities, err := s.readEntities(ctx, ids)
	if err != nil {
		return nil, err
	}
	entities = slices.DeleteFunc(entities, func(versions []ledger.EntityVersion) bool { return len(versions) == 1 })
	return s.withNotifications(ctx, tenant, entities...)
}

func (s *Service) readEntities(ctx context.Context, ids []notifier.ID) ([][]ledger.EntityVersion, error) {
	return store.Read(ctx, func(ctx context.Context) ([][]ledger.EntityVersion, error) { return s.ledger.EntityVersions(ctx, ids) })
}

// withNotifications loads the versions of distinct entities. It omits the versions that no longer exist, and the entities
// whose newest version is one of those.
func (s *Service) withNotifications(ctx context.Context, tenant string, entities ...[]ledger.EntityVersion) (all [][]Version, err error) {
	var ids []notifier.ID
	for _, v := range slices.Concat(entities...) {
		ids = append(ids, v.ID)
	}
	if len(ids) == 0 {
		return nil, nil
	}
	found, err := s.ledger.Notifications(ctx, tenant, ids)
	if err != nil {
		return nil, err
	}
	for _, entity := range entities {
		var versions []Version
		for _, v := range entity {
			if n := found[v.ID]; n != nil {
				versions = append(versions, Version{Notification: n, Number: v.Version})
			}
		}
		if found[entity[0].ID] != nil {
			all = append(all, versions)
		}
	}
	return all, nil
}
