package config

import (
	"cmp"
	"net/url"
	"strings"
	"time"

	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/apns"
	"github.com/notifier/notifier/channels/email"
	"github.com/notifier/notifier/channels/expo"
	"github.com/notifier/notifier/channels/fcm"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/channels/sms"
	"github.com/notifier/notifier/channels/webhook"
	"github.com/notifier/notifier/channels/webpush"
)

// simulated returns accounts with the same names that send only to the simulator.
func (c *Channels) simulated(providers *simulate.Server) Channels {
	s := accountSimulator{providers, providers.Files()}
	return Channels{
		APNs:    replaceAccounts(c.APNs, s.apns),
		FCM:     replaceAccounts(c.FCM, s.fcm),
		WebPush: replaceAccounts(c.WebPush, s.webPush),
		Email:   replaceAccounts(c.Email, s.email),
		SMS:     replaceAccounts(c.SMS, s.sms),
		Webhook: replaceAccounts(c.Webhook, s.webhook),
		Expo:    replaceAccounts(c.Expo, s.expo),
	}
}

func replaceAccounts[C any](accounts map[string]C, replace func(name string, own C) C) map[string]C {
	replaced := make(map[string]C, len(accounts))
	for name, own := range accounts {
		replaced[name] = replace(name, own)
	}
	return replaced
}

// accountSimulator builds each channel's simulated account. Like Settings.simulate, it copies single settings from the
// project's own account, and never the whole.
type accountSimulator struct {
	providers *simulate.Server
	files     simulate.Files
}

// common omits max_per_second, which is the real provider's limit and would only slow tests down.
func (s accountSimulator) common(own channels.AccountConfig, endpoint string) channels.AccountConfig {
	return channels.AccountConfig{
		Endpoint: endpoint, CAFile: s.files.CAFile, AllowPrivate: true,
		MaxInFlight: own.MaxInFlight, RetryBudget: own.RetryBudget, Breaker: own.Breaker, Failover: own.Failover, Tenants: own.Tenants,
	}
}

func (s accountSimulator) apns(_ string, own apns.Config) apns.Config {
	return apns.Config{AccountConfig: s.common(own.AccountConfig, s.providers.APNsURL()), Environment: "sandbox",
		KeyFile: s.files.APNsKeyFile, KeyID: s.files.APNsKeyID, TeamID: s.files.APNsTeamID, Topic: s.files.APNsTopic}
}

func (s accountSimulator) fcm(_ string, own fcm.Config) fcm.Config {
	return fcm.Config{AccountConfig: s.common(own.AccountConfig, s.providers.FCMURL()), CredentialsFile: s.files.FCMCredentialsFile}
}

func (s accountSimulator) expo(_ string, own expo.Config) expo.Config {
	return expo.Config{AccountConfig: s.common(own.AccountConfig, s.providers.FCMURL())}
}

func (s accountSimulator) webPush(_ string, own webpush.Config) webpush.Config {
	return webpush.Config{AccountConfig: s.common(own.AccountConfig, s.providers.HTTPURL()),
		VAPIDPrivateKey: s.files.VAPIDPrivateKey, Subject: "mailto:ops@example.com"}
}

func (s accountSimulator) sms(_ string, own sms.Config) sms.Config {
	return sms.Config{AccountConfig: s.common(own.AccountConfig, s.providers.HTTPURL()), Provider: "twilio",
		AccountSID: s.files.TwilioAccountSID, AuthToken: s.files.TwilioAuthToken, From: s.files.TwilioFrom}
}

// email gets receipts if the project's account does. It then logs in as USER+NAME, so that package dev can post them.
func (s accountSimulator) email(name string, own email.Config) email.Config {
	user := s.files.SMTPUser
	account := email.Config{AccountConfig: s.common(own.AccountConfig, ""), From: "no-reply@example.com"}
	if own.From != "" && !IsReference(own.From) {
		account.From = own.From
	}
	if own.MissingForReceipts() == "" {
		account.ReceiptSecrets = []string{s.files.WebhookSecret}
		user += "+" + name
	}
	account.SMTP = (&url.URL{Scheme: "smtp", User: url.UserPassword(user, s.files.SMTPPassword), Host: s.providers.SMTPAddr()}).String()
	if own.Deduplicates() {
		account.KeyHeader = "Idempotency-Key"
		account.KeyWindow = cmp.Or(own.KeyWindow, 24*time.Hour)
	}
	return account
}

// webhook keeps the names of the secrets, which requests select.
func (s accountSimulator) webhook(_ string, own webhook.Config) webhook.Config {
	account := webhook.Config{AccountConfig: s.common(own.AccountConfig, s.providers.HTTPURL()),
		Secrets: map[string][]string{"default": {s.files.WebhookSecret}}, FinalStatuses: own.FinalStatuses, KeyWindow: own.KeyWindow}
	for name := range own.Secrets {
		account.Secrets[name] = []string{s.files.WebhookSecret}
		if strings.HasSuffix(name, "/*") {
			account.Secrets[name] = []string{s.files.WebhookRoot}
		}
	}
	if own.LookupURL != "" {
		account.LookupURL = s.providers.HTTPURL() + "/_simulate/webhooks/{id}"
	}
	return account
}
