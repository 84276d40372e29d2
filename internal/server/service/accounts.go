package service

import (
	"fmt"
	"log/slog"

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
	secret  []byte // see openChannel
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

func fullAccountName(ch config.Channel, name string) string {
	return string(ch.Kind.Channel()) + "." + name
}

// openAll opens every configured account and adds it to all. It returns the accounts with their limits, for the
// engine.
func (all accounts) openAll(c *config.Settings, secret []byte) (map[notifier.Channel]map[string]delivery.Account, error) {
	byChannel := map[notifier.Channel]map[string]delivery.Account{}
	for _, of := range c.Channels.All() {
		byName := map[string]delivery.Account{}
		for name, a := range of.Accounts {
			ch, err := openChannel(a, secret)
			if err != nil {
				return nil, fmt.Errorf("open account %s: %w", fullAccountName(of, name), err)
			}
			opened := &openAccount{channel: rotation.Wrap(ch), version: c.AccountVersion(a), secret: secret}
			all[fullAccountName(of, name)], byName[name] = opened, withLimits(opened.channel, a.Common)
		}
		byChannel[of.Kind.Channel()] = byName
	}
	return byChannel, nil
}

// prepareReload reopens the accounts whose settings or key files have changed, and returns a function
// that activates them. The others keep their connections and access tokens. A channel connects on
// first use, so it needs no cleanup if commit is never called.
func (all accounts) prepareReload(c *config.Settings, log *slog.Logger) (commit func(), err error) {
	var changes commits
	for _, of := range c.Channels.All() {
		for name, a := range of.Accounts {
			current, version := all[fullAccountName(of, name)], c.AccountVersion(a)
			if current == nil || current.version == version {
				continue
			}
			ch, err := openChannel(a, current.secret)
			if err != nil {
				return nil, fmt.Errorf("open account %s: %w", fullAccountName(of, name), err)
			}
			changes = append(changes, func() {
				current.channel.Replace(ch)
				current.version = version
				log.Info("account updated", "channel", string(of.Kind.Channel()), "account", name)
			})
		}
	}
	return changes.apply, nil
}

func (all accounts) close() {
	for _, a := range all {
		_ = a.channel.Close() // only idle connections remain
	}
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
