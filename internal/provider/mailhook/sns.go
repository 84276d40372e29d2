package mailhook

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/text/lazyregexp"
)

const (
	// snsTimeout limits all requests for one message. SNS waits 15 seconds for the response.
	snsTimeout          = 5 * time.Second
	maxSNSResponseBytes = 64 << 10
)

var (
	topicARN        = lazyregexp.New(`^arn:(?:aws|aws-us-gov|aws-cn|aws-eusc):sns:([a-z]{2,4}(?:-[a-z]+)+-[0-9]+):[0-9]{12}:[\w-]{1,256}$`)
	certificateName = lazyregexp.New(`^SimpleNotificationService-[0-9A-Za-z]{1,64}\.pem$`)
)

// topic is an SNS topic. baseURL is the endpoint of its region, with a trailing slash.
type topic struct{ arn, baseURL string }

func parseTopic(arn string) (topic, error) {
	m := topicARN.FindStringSubmatch(arn)
	if m == nil {
		return topic{}, fmt.Errorf("invalid topic ARN %q: must have the form arn:aws:sns:us-east-1:123456789012:name", arn)
	}
	return topic{arn, "https://sns." + AWSDomain(m[1]) + "/"}, nil
}

// AWSDomain returns the domain of an AWS region's endpoints, such as us-east-1.amazonaws.com.
func AWSDomain(region string) string {
	switch {
	case strings.HasPrefix(region, "cn-"):
		return region + ".amazonaws.com.cn"
	case strings.HasPrefix(region, "eusc-"):
		return region + ".amazonaws.eu"
	}
	return region + ".amazonaws.com"
}

// sns verifies Amazon SNS messages and confirms subscriptions. Amazon signs the messages of
// all customers with the same key, so a message must also name a configured topic.
type sns struct {
	topics []topic
	// transport is used without an http.Client, so redirects are never followed.
	transport http.RoundTripper
	// certificates caches *x509.Certificate values by URL. It grows only when Amazon publishes a new certificate.
	certificates sync.Map
	// download is a semaphore that allows one certificate download at a time.
	download chan struct{}
}

type snsMessage struct {
	Type, MessageID, TopicArn, Message, Timestamp, SubscribeURL, Token string
	Subject                                                            *string
	SignatureVersion, SigningCertURL                                   string
	Signature                                                          []byte
}

// signedText returns the text that the signature covers.
func (m *snsMessage) signedText() []byte {
	lines := []string{"Message", m.Message, "MessageId", m.MessageID}
	switch {
	case m.Type != "Notification":
		lines = append(lines, "SubscribeURL", m.SubscribeURL, "Timestamp", m.Timestamp, "Token", m.Token)
	case m.Subject != nil:
		lines = append(lines, "Subject", *m.Subject, "Timestamp", m.Timestamp)
	default:
		lines = append(lines, "Timestamp", m.Timestamp)
	}
	return []byte(strings.Join(append(lines, "TopicArn", m.TopicArn, "Type", m.Type, ""), "\n"))
}

// verify accepts a signature of any age, because retries keep the original one.
func (s *sns) verify(_ http.Header, body []byte) error {
	var m snsMessage
	if json.Unmarshal(body, &m) != nil || len(m.Signature) == 0 {
		return unauthenticatedError("Signature", "is missing or malformed: disable raw message delivery for the SNS subscription")
	}
	i := slices.IndexFunc(s.topics, func(t topic) bool { return t.arn == m.TopicArn })
	if i < 0 {
		return unauthenticatedError("TopicArn", "is not listed in receipt_topics")
	}
	algorithm, ok := map[string]x509.SignatureAlgorithm{"1": x509.SHA1WithRSA, "2": x509.SHA256WithRSA}[m.SignatureVersion]
	if !ok {
		return unauthenticatedError("SignatureVersion", "must be 1 or 2")
	}
	baseURL := s.topics[i].baseURL
	if name, ok := strings.CutPrefix(m.SigningCertURL, baseURL); !ok || !certificateName.MatchString(name) {
		return unauthenticatedError("SigningCertURL", "must be a certificate under "+baseURL)
	}
	ctx, cancel := context.WithTimeout(context.Background(), snsTimeout)
	defer cancel()
	certificate, err := s.loadCertificate(ctx, m.SigningCertURL)
	if err != nil {
		return unavailableError("cannot download the SNS signing certificate", err)
	}
	if certificate.CheckSignature(algorithm, m.signedText(), m.Signature) != nil {
		return unauthenticatedError("Signature", "does not match the message")
	}
	if m.Type != "SubscriptionConfirmation" {
		return nil
	}
	if !strings.HasPrefix(m.SubscribeURL, baseURL) {
		return unauthenticatedError("SubscribeURL", "must be under "+baseURL)
	}
	if _, err := s.fetch(ctx, m.SubscribeURL); err != nil {
		return unavailableError("cannot confirm the SNS subscription", err)
	}
	slog.Info("SNS subscription confirmed", "topic", m.TopicArn)
	return nil
}

// loadCertificate returns the certificate at url, which is trusted because SNS serves it over TLS.
func (s *sns) loadCertificate(ctx context.Context, url string) (*x509.Certificate, error) {
	if cached, ok := s.certificates.Load(url); ok {
		return cached.(*x509.Certificate), nil
	}
	select {
	case s.download <- struct{}{}:
		defer func() { <-s.download }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if cached, ok := s.certificates.Load(url); ok {
		return cached.(*x509.Certificate), nil
	}
	data, err := s.fetch(ctx, url)
	if err != nil {
		return nil, err
	}
	block, _ := pem.Decode(data)
	if block == nil {
		return nil, errors.New("the response is not a PEM certificate")
	}
	certificate, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return nil, err
	}
	s.certificates.Store(url, certificate)
	return certificate, nil
}

func (s *sns) fetch(ctx context.Context, url string) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	resp, err := s.transport.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s returned HTTP %d", req.Host, resp.StatusCode)
	}
	return io.ReadAll(io.LimitReader(resp.Body, maxSNSResponseBytes))
}

// unavailableError returns an error with status 503, which SNS retries. It logs the cause because
// the API logs this code only at debug level.
func unavailableError(message string, err error) error {
	slog.Warn(message, "err", err)
	return &notifier.Error{Code: notifier.CodeOverloaded, Message: message}
}
