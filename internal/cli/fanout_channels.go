package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"

	"github.com/notifier/notifier"
	sdk "github.com/notifier/notifier/client"
	"github.com/notifier/notifier/internal/ingress/calls"
)

// usesChannel reports whether the fan-out's type has a channel. If that is not known, it sets u.channelsErr, because a
// guess could send wrong messages.
func (u *upload) usesChannel(ctx context.Context, ch notifier.Channel) bool {
	var channels []notifier.Channel
	channels, u.channelsErr = u.readChannels(ctx)
	return slices.Contains(channels, ch)
}

// readChannels returns the channels of the fan-out's type.
func (u *upload) readChannels(ctx context.Context) ([]notifier.Channel, error) {
	resp, err := u.client.api.Do(ctx, sdk.Request{Method: http.MethodGet, Path: "/v1/types"})
	if err != nil {
		return nil, u.client.explainError(err)
	}
	var list struct{ Types []calls.MessageType }
	if err := json.Unmarshal(resp.Body, &list); err != nil {
		return nil, fmt.Errorf("parse the list of message types: %w", err)
	}
	i := slices.IndexFunc(list.Types, func(t calls.MessageType) bool { return t.Type == u.fanout.Type })
	if i < 0 {
		return nil, fmt.Errorf("the server has no type %q that this API key may send; check -type", u.fanout.Type)
	}
	return list.Types[i].Channels, nil
}
