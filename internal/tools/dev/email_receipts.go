package dev

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/ingress/api"
)

// maxReceiptRequests limits the receipts in flight.
const maxReceiptRequests = 4

// emailReceipts reports each email that arrives as delivered, as a provider would. The simulator itself does so only for
// SMS and Expo.
type emailReceipts struct {
	server, secret string
	client         *http.Client
	log            *slog.Logger

	ctx     context.Context
	cancel  context.CancelFunc
	posting sync.WaitGroup
}

func newEmailReceipts(server, secret string, log *slog.Logger) *emailReceipts {
	r := &emailReceipts{server: server, secret: secret, log: log,
		client: &http.Client{Transport: &http.Transport{MaxConnsPerHost: maxReceiptRequests, MaxIdleConnsPerHost: maxReceiptRequests}}}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	return r
}

// report posts the receipt of an email in the background, if its login names an account as USER+NAME.
func (r *emailReceipts) report(e *simulate.Entry) {
	_, account, wantsReceipt := strings.Cut(e.Account, "+")
	if !wantsReceipt || e.Channel != string(notifier.ChannelEmail) || !e.TookEffect {
		return
	}
	r.posting.Go(func() {
		if err := r.post(account, e.Delivery); err != nil && r.ctx.Err() == nil {
			r.log.Debug("simulated receipt failed", "delivery", e.Delivery, "err", err) // expected during the shutdown
		}
	})
}

func (r *emailReceipts) post(account, delivery string) error {
	key, err := channels.WebhookKey(r.secret)
	if err != nil {
		return err
	}
	body, _ := json.Marshal(map[string]string{"delivery": delivery, "event": "delivered"}) // strings always encode
	req, err := http.NewRequestWithContext(r.ctx, http.MethodPost, api.ReceiptURL(r.server, notifier.ChannelEmail, account), bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	id, at := rand.Text(), strconv.FormatInt(time.Now().Unix(), 10)
	req.Header.Set(channels.HeaderWebhookID, id)
	req.Header.Set(channels.HeaderWebhookTimestamp, at)
	req.Header.Set(channels.HeaderWebhookSignature, channels.SignWebhook([][]byte{key}, id, at, body))
	resp, err := r.client.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("the server responded with %s", resp.Status)
	}
	return nil
}

// stop abandons the receipts in flight.
func (r *emailReceipts) stop() {
	r.cancel()
	r.posting.Wait()
	r.client.CloseIdleConnections()
}
