package relay

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier/internal/text/serverurl"
)

const (
	// deleteRows is the most rows that one statement deletes.
	deleteRows = 5000
	// closeTimeout limits Outbox.Close. The driver waits 15 seconds for a database that has stopped responding.
	closeTimeout = time.Second
)

// Outbox is a Postgres source that connects when it is first read, for a relay inside the server.
type Outbox struct {
	*postgresSource
	log *slog.Logger
	// verified is true once the table has been checked.
	verified bool
	// deletedUpTo is the last ID that the current series of calls to DeleteAccepted has deleted.
	deletedUpTo int64
}

// CheckOutboxURL validates a URL for NewOutbox. Its error omits the URL.
func CheckOutboxURL(address string) error {
	_, err := parseOutboxURL(address)
	return err
}

func parseOutboxURL(address string) (*serverurl.URL, error) {
	u, err := serverurl.ParseStore(address)
	if err != nil {
		return nil, invalidURL("the value %v", err)
	}
	if !postgresScheme.MatchString(u.Scheme) {
		return nil, invalidURL(`the scheme must be postgres; for a broker, run "notifier relay"`)
	}
	_, _, err = parsePostgresURL(*u)
	return u, err
}

// NewOutbox returns the outbox at a URL. Each new connection calls address again for the user and password.
func NewOutbox(address func() string, log *slog.Logger) (*Outbox, error) {
	u, err := parseOutboxURL(address())
	if err != nil {
		return nil, err
	}
	s, err := newPostgresSource(u, func() (*serverurl.URL, error) { return parseOutboxURL(address()) })
	if err != nil {
		return nil, err
	}
	return &Outbox{postgresSource: s, log: log}, nil
}

// Close closes the connections. After closeTimeout, it continues in the background.
func (o *Outbox) Close() {
	closed := make(chan struct{})
	go func() {
		defer close(closed)
		o.postgresSource.Close()
	}()
	select {
	case <-closed:
	case <-time.After(closeTimeout):
	}
}

func (o *Outbox) processBatch(ctx context.Context, forward forwardFunc) error {
	if !o.verified {
		if err := o.verify(ctx, o.log); err != nil {
			o.pool.Reset()
			return err
		}
		o.verified = true
	}
	return o.postgresSource.processBatch(ctx, forward)
}

// DeleteAccepted deletes some of the accepted rows that are older than age, and reports whether more may remain. Calls must
// not be concurrent.
func (o *Outbox) DeleteAccepted(ctx context.Context, age time.Duration) (more bool, err error) {
	const remove = `WITH deleted AS (DELETE FROM notifier_outbox WHERE id IN (SELECT id FROM notifier_outbox
			WHERE id > $1 AND state = 'accepted' AND created_at < now() - make_interval(secs => $2) ORDER BY id LIMIT $3 FOR UPDATE SKIP LOCKED) RETURNING id)
		SELECT CASE WHEN count(*) = $3 THEN max(id) ELSE 0 END FROM deleted`
	err = o.inTransaction(ctx, func(tx pgx.Tx) error {
		return tx.QueryRow(ctx, remove, o.deletedUpTo, age.Seconds(), deleteRows).Scan(&o.deletedUpTo)
	})
	if err != nil {
		return false, fmt.Errorf("delete accepted outbox rows: %w", err)
	}
	return o.deletedUpTo != 0, nil
}
