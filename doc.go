// Package notifier defines the domain types shared by all parts of the service. To send
// notifications from an application, use [github.com/notifier/notifier/client].
//
// A [Notification] has one [Delivery] per channel and address. The ledger is the
// database that stores deliveries and their outcomes. A process attempts a delivery
// under a lease, which gives it temporary ownership. Each lease has a fence, an
// increasing number that lets the ledger reject writes from earlier owners. The
// delivery's [Order] selects at-most-once or at-least-once delivery.
package notifier
