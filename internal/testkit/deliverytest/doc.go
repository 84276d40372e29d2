// Package deliverytest runs an engine against fake providers and faulty stores, for the tests in delivery and
// delivery/scenarios. A helper that only one of those packages uses belongs in that package.
//
// A test starts with one of these:
//
//   - [NewWorld] has one push account, whose [Provider] calls a function of the test. The others build on it.
//   - [RunScenario] has push and email accounts with scripted responses and one log.
//   - [RunPair] has a primary account that fails over to a backup.
//   - [NewReceiverWorld] has one account that sends to many hosts.
//   - [StartQuietRun] plays an outage with the shipped limits and little traffic, on one or more nodes.
//
// They use SQLite, and usually virtual time. [OnBothLedgers] and [StartEngine] also use Postgres, in real time.
package deliverytest
