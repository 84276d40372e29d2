package service

import (
	"fmt"
	"log/slog"
	"sync"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/provider/rotation"
	"github.com/notifier/notifier/internal/server/config"
)

// accounts holds the open provider accounts by their full names, such as "email.main".
type accounts map[string]*openAccount

type openAccount struct {
	channel rotation.Channel
	version config.Digest
}

// openChannel opens an account. A channel that signs its callback URLs gets the ledger's secret, which is the
// same on every node and survives a rotation of the account's credentials.
func openChannel(a config.Account, secret []byte) (channels.Channel, error) {
	ch, err := a.Open()
	if signer, ok := ch.(interface{ SetReceiptSecret([]byte) }); ok && err == nil {
		signer.SetReceiptSecret(secret)
	}
	return ch, err
}

// prepare opens the accounts that are new or whose settings or key files have changed. The others keep their
// connections and access tokens. It returns every account with its limits, for the engine, and a function that
// activates the changes. A channel connects on first use, so it needs no cleanup if commit is never called.
func (all accounts) prepare(c *config.Settings, secret []byte, log *slog.Logger) (_ map[notifier.Channel]map[string]delivery.Account, commit func(), err error) {
	byChannel := map[notifier.Channel]map[string]delivery.Account{}
	var changes commits
	for _, of := range c.Channels.All() {
		byName := map[string]delivery.Account{}
		for name, a := range of.Accounts {
			fullName := string(of.Kind.Channel()) + "." + name
			current, version := all[fullName], c.AccountVersion(a)
			if current == nil || current.version != version {
				ch, err := openChannel(a, secret)
				if err != nil {
					return nil, nil, fmt.Errorf("open account %s: %w", fullName, err)
				}
				if current == nil {
					current = &openAccount{channel: rotation.Wrap(ch), version: version}
					changes = append(changes, func() { all[fullName] = current })
				} else {
					changes = append(changes, func() {
						current.channel.Replace(ch)
						current.version = version
						log.Info("account updated", "channel", string(of.Kind.Channel()), "account", name)
					})
				}
			}
			byName[name] = withLimits(current.channel, a.Common)
		}
		byChannel[of.Kind.Channel()] = byName
	}
	return byChannel, changes.apply, nil
}

func (all accounts) close() {
	var closing sync.WaitGroup
	for _, a := range all {
		closing.Go(func() { _ = a.channel.Close() }) // only unused connections remain, but some may still be opening
	}
	closing.Wait()
}

// withLimits combines a channel with its account's configured limits.
func withLimits(ch channels.Channel, c channels.AccountConfig) delivery.Account {
	after, probe := c.Breaker.Terms()
	if c.Failover.To != "" && c.Breaker.After == nil {
		after = 1 // with little traffic, several failures take minutes
	}
	return delivery.Account{Channel: ch, MaxInFlight: c.MaxInFlight, MaxPerSecond: c.PerSecond(), RetryBudget: c.Budget(),
		Breaker: delivery.Breaker{After: after, Probe: probe}, Failover: c.Failover, Tenants: c.Tenants}
}
