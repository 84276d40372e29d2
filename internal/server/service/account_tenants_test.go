package service_test

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/url"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/client"
	"github.com/notifier/notifier/internal/relay"
	"github.com/notifier/notifier/internal/relay/relaytest"
	"github.com/notifier/notifier/internal/testkit"
	pb "github.com/notifier/notifier/proto/notifier/v1"
)

// tenantKeys configures the tenants acme and other. Each has an API key whose secret is its name.
func tenantKeys() string {
	settings := "api_keys:\n"
	for _, tenant := range []string{"acme", "other"} {
		settings += fmt.Sprintf("- {name: %[1]s, tenant: %[1]s, tenant_only: true, scopes: [send, read, operate], sha256: %s}\n", tenant, testkit.HashKey(tenant))
	}
	return settings
}

func emailAccount(name string, sim *simulate.Server, more string) string {
	f := sim.Files()
	return fmt.Sprintf("    %s: {smtp: 'smtp://%s:%s@%s', ca_file: %q, from: a@example.com, %s}\n", name, f.SMTPUser, f.SMTPPassword, sim.SMTPAddr(), f.CAFile, more)
}

func toEmail(account string) string {
	return fmt.Sprintf(`"email": [{"address": "ann@example.com", "account": %q}]`, account)
}

// callAs is expectResponse with a tenant's API key.
func (n *node) callAs(tenant, want, route, body string) string {
	n.t.Helper()
	return n.expectResponse(want, route, body, "Authorization", "Bearer "+tenant)
}

// sendFunc submits an email as a tenant, and returns the response. account may be empty.
type sendFunc func(tenant, key, account string) string

func (n *node) sendByGRPC(tenant, key, account string) string {
	conn, err := grpc.NewClient(n.GRPCAddr(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	noError(n.t, err)
	defer conn.Close()
	ctx := metadata.AppendToOutgoingContext(n.t.Context(), "authorization", "Bearer "+tenant)
	_, err = pb.NewNotifierServiceClient(conn).Send(ctx, &pb.SendRequest{Type: "claim_first", Key: key, Recipient: "u_1",
		To: &pb.Addresses{Email: []*pb.EmailAddress{{Address: "ann@example.com", Account: account}}}})
	return fmt.Sprint(err)
}

func (n *node) newRelaySender() sendFunc {
	t, outbox, log := n.t, relaytest.NewPostgres(n.t), slog.New(slog.DiscardHandler)
	source, err := relay.Open(t.Context(), outbox.URL(), log)
	noError(t, err)
	t.Cleanup(func() { source.Close() })
	return func(tenant, key, account string) (reason string) {
		c, err := client.New(client.Config{URL: n.URL(), APIKey: tenant})
		noError(t, err)
		outbox.Publish(notificationJSON("claim_first", key, toEmail(account)))
		var running sync.WaitGroup
		defer running.Wait()
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		running.Go(func() { relay.New(source, c, relay.Config{MaxAge: time.Hour}, log).Run(ctx) })
		testkit.Eventually(t, "the row is forwarded", func() (done bool) {
			const read = `SELECT state <> 'pending', coalesce(error, '') FROM notifier_outbox ORDER BY id DESC LIMIT 1`
			noError(t, outbox.Pool.QueryRow(ctx, read).Scan(&done, &reason))
			return done
		})
		return reason
	}
}

// Through every way in, a tenant sends through its own account by default, and cannot tell another tenant's account
// from one that does not exist.
func TestTenants_AccountsAreIsolated(t *testing.T) {
	t.Parallel()
	shared, own, backup := startSimulator(t), startSimulator(t), startSimulator(t)
	settings := func(force bool, tenants string) string {
		return tenantKeys() + "channels:\n  email:\n" + emailAccount("main", shared, "") + emailAccount("acme_spare", backup, tenants) +
			emailAccount("acme_mail", own, fmt.Sprintf("%s, failover: {to: acme_spare, force: %t}", tenants, force))
	}
	n := startNode(t, settings(false, "tenants: [acme]"), "email")
	var want [3]int
	check := func(when string) {
		t.Helper()
		for i, sim := range []*simulate.Server{shared, own, backup} {
			testkit.Eventually(t, when+": the emails arrive", func() bool { return len(sim.Effects()) >= want[i] })
		}
		if got := [3]int{len(shared.Effects()), len(own.Effects()), len(backup.Effects())}; got != want {
			t.Fatalf("%s: the shared, own and backup accounts sent %v emails, want %v", when, got, want)
		}
	}
	ways := map[string]sendFunc{
		"HTTP": func(tenant, key, account string) string {
			return n.callAs(tenant, "", postNotification, notificationJSON("claim_first", key, toEmail(account)))
		},
		"batch": func(tenant, key, account string) string {
			return n.callAs(tenant, "", "POST /v1/batches", `{"notifications": [`+notificationJSON("claim_first", key, toEmail(account))+`]}`)
		},
		"fan-out": func(tenant, key, account string) string {
			return n.callAs(tenant, "", postFanout, fmt.Sprintf(`{"type": "claim_first", "key": %q, "recipients": [{"recipient": "u_1", "to": {%s}}]}`, key, toEmail(account)))
		},
		"gRPC":  n.sendByGRPC,
		"relay": n.newRelaySender(),
	}
	for way, send := range ways {
		missing := send("other", way, "nowhere")
		if !strings.Contains(missing, "unknown account") || strings.Contains(missing, "acme") {
			t.Errorf("%s: got %s, want an error that lists only the shared account", way, missing)
		}
		for _, account := range []string{"acme_mail", "acme_spare"} {
			if got := strings.ReplaceAll(send("other", way, account), account, "nowhere"); got != missing {
				t.Errorf("%s: another tenant's account:\n%s\nmissing account:\n%s", way, got, missing)
			}
		}
		send("acme", way, "")
		want[1]++
		check(way + ", as acme")
		send("other", way, "")
		if got := send("acme", way+"/shared", "main"); !strings.Contains(got, "available accounts: acme_mail, acme_spare") {
			t.Errorf("%s: got %s, want acme confined to its own accounts", way, got)
		}
		send("other", way+"/shared", "main")
		want[0] += 2
		check(way + ", through the shared account")
	}

	// Neither a pause nor the dashboard reveals the accounts.
	n.callAs("other", `configured accounts: main"`, "POST /v1/pauses", `{"account": "acme_mail"}`)
	for _, tenant := range []string{"acme", "other"} {
		b := newPageClient(t, n.URL())
		b.signIn(tenant)
		for _, path := range []string{"/", "/pauses"} {
			if _, page := b.get(path); strings.Contains(page, "acme_mail") != (tenant == "acme") {
				t.Errorf("%s, as %s: want the account shown only to acme:\n%s", path, tenant, page)
			}
		}
	}

	// A failover moves only the tenant's own emails.
	n.reload(settings(true, "tenants: [acme]"))
	ways["HTTP"]("acme", "failover", "")
	ways["HTTP"]("other", "failover", "")
	want[0], want[2] = want[0]+1, 1
	check("after a failover")

	// A reload moves a tenant to the account and back.
	n.reload(settings(false, "tenants: [acme, other]"))
	ways["HTTP"]("other", "admitted", "")
	n.reload(settings(false, "tenants: [acme]"))
	ways["HTTP"]("other", "excluded", "")
	want[0], want[1] = want[0]+1, want[1]+1
	check("after a change of tenants")
}

// A redrive is a new send, so it cannot use an account that was restricted after the original was accepted.
func TestTenants_RedriveNeedsAccessToTheAccount(t *testing.T) {
	t.Parallel()
	sim, deliveries := startSimulator(t), map[string]string{}
	settings := fmt.Sprintf("ledger: %q\n%schannels:\n  email:\n", "sqlite:"+filepath.Join(t.TempDir(), "ledger.db"), tenantKeys())
	t.Run("shared", func(t *testing.T) {
		n := startNode(t, "only: [bob@example.com]\n"+settings+emailAccount("mail", sim, ""), "email")
		for _, tenant := range []string{"acme", "other"} {
			var got notifier.Notification
			noError(t, json.Unmarshal([]byte(n.callAs(tenant, "not_allowed", postNotification, notificationJSON("send_first", "k", toEmail("")))), &got))
			deliveries[tenant] = got.Deliveries[0].ID.String()
		}
	})
	n := startNode(t, settings+emailAccount("mail", sim, "tenants: [acme]"), "email")
	redrive := func(tenant string) string {
		return "POST /v1/deliveries/" + url.PathEscape(deliveries[tenant]) + "/redrive"
	}
	const refusal, filter = "may no longer use the account mail", `{"filter": {"reason": "not_allowed"}, "everyone": true}`
	n.callAs("other", refusal, redrive("other"), "{}")
	n.callAs("other", refusal, "POST /v1/redrives", filter)
	n.callAs("other", `"not_found"`, redrive("acme"), "{}")
	n.callAs("other", "no default account for channel email; available accounts: none", postNotification, notificationJSON("send_first", "new", toEmail("")))
	n.callAs("acme", `"redrive_of"`, redrive("acme"), "{}")
	awaitEffects(t, sim, 1)
}
