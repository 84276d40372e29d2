// Shop stores a shipped order and its notification in one Postgres transaction. It never
// calls notifier: "notifier relay" forwards the committed notification.
//
//	export DATABASE_URL=postgres://localhost/shop
//	go run ./examples/shop -order 42 -email ann@example.com
//	notifier relay -source "$DATABASE_URL"
//
// An order for more than the remaining stock rolls back, and its notification with it.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier/client"
	"github.com/notifier/notifier/client/outbox"
)

const schema = `
CREATE TABLE IF NOT EXISTS orders (id text PRIMARY KEY, email text NOT NULL, quantity int NOT NULL CHECK (quantity > 0));
CREATE TABLE IF NOT EXISTS stock AS SELECT 100 AS remaining;`

type order struct {
	id, email string
	quantity  int
}

func main() {
	log.SetFlags(0)
	var o order
	flag.StringVar(&o.id, "order", "", "the order's `ID`")
	flag.StringVar(&o.email, "email", "", "the buyer's email `address`")
	flag.IntVar(&o.quantity, "quantity", 1, "the `number` of items")
	flag.Parse()
	databaseURL := os.Getenv("DATABASE_URL")
	if databaseURL == "" || o.id == "" || o.email == "" {
		log.Fatal("usage: DATABASE_URL=postgres://HOST/DATABASE shop -order ID -email ADDRESS [-quantity N]")
	}
	if err := run(context.Background(), databaseURL, o); err != nil {
		log.Fatalf("order %s: %v", o.id, err)
	}
	fmt.Printf("order %s shipped\n", o.id)
}

func run(ctx context.Context, databaseURL string, o order) error {
	db, err := pgx.Connect(ctx, databaseURL)
	if err != nil {
		return err
	}
	defer db.Close(ctx)
	// A real application creates these tables in a migration.
	if _, err := db.Exec(ctx, schema+outbox.Schema); err != nil {
		return err
	}
	return pgx.BeginFunc(ctx, db, func(tx pgx.Tx) error { return shipOrder(ctx, tx, o) })
}

func shipOrder(ctx context.Context, tx pgx.Tx, o order) error {
	inserted, err := tx.Exec(ctx, `INSERT INTO orders VALUES ($1, $2, $3) ON CONFLICT DO NOTHING`, o.id, o.email, o.quantity)
	if err != nil || inserted.RowsAffected() == 0 { // no row: the order has already shipped
		return err
	}
	err = outbox.Insert(ctx, tx, client.Message{
		Key:       "shop/order-" + o.id + "/shipped",
		Type:      "order_shipped",
		Recipient: o.email,
		To:        client.To{Email: []client.Email{{Address: o.email}}},
		Data:      map[string]any{"order_id": o.id, "carrier": "DHL"},
	})
	if err != nil {
		return err
	}
	reserved, err := tx.Exec(ctx, `UPDATE stock SET remaining = remaining - $1 WHERE remaining >= $1`, o.quantity)
	if err == nil && reserved.RowsAffected() == 0 {
		return errors.New("out of stock")
	}
	return err
}
