package fcm

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"strconv"
	"strings"
)

// maxTokenAnswer limits how much of a token response is read.
const maxTokenAnswer = 1 << 20

// plainTokens normalizes token responses for the oauth2 library, which would
// discard a usable token because of a fractional expires_in, an unexpected value
// in another field, or a truncated body.
type plainTokens struct{ next http.RoundTripper }

func (p plainTokens) RoundTrip(req *http.Request) (*http.Response, error) {
	resp, err := p.next.RoundTrip(req)
	if err != nil || resp.StatusCode/100 != 2 {
		return resp, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxTokenAnswer))
	if plain := sanitizeTokenResponse(body); plain != nil {
		body, err = plain, nil
	}
	if err != nil {
		return nil, err
	}
	resp.Body, resp.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
	return resp, nil
}

func (p plainTokens) CloseIdleConnections() {
	if c, ok := p.next.(interface{ CloseIdleConnections() }); ok {
		c.CloseIdleConnections()
	}
}

// sanitizeTokenResponse returns JSON containing only the response's access_token and
// expires_in, or nil if there is no token. It keeps the fields that precede a
// syntax error.
func sanitizeTokenResponse(answer []byte) []byte {
	var token struct {
		AccessToken string `json:"access_token"`
		ExpiresIn   int64  `json:"expires_in,omitempty"`
	}
	fields := json.NewDecoder(bytes.NewReader(bytes.TrimPrefix(answer, []byte("\ufeff"))))
	if start, err := fields.Token(); err != nil || start != json.Delim('{') {
		return nil
	}
	for fields.More() {
		name, err := fields.Token()
		if err != nil {
			break
		}
		var value json.RawMessage
		if fields.Decode(&value) != nil {
			break
		}
		switch name {
		case "access_token":
			_ = json.Unmarshal(value, &token.AccessToken) // a non-string value counts as missing
		case "expires_in":
			// RFC 6749 section 5.1 specifies a number. Accept 3599.0 and "3599" too.
			seconds, _ := strconv.ParseFloat(strings.Trim(string(value), `"`), 64)
			token.ExpiresIn = int64(seconds)
		}
	}
	if token.AccessToken == "" {
		return nil
	}
	plain, err := json.Marshal(token)
	if err != nil {
		return nil
	}
	return plain
}
