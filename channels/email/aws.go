package email

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"os"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/credentials/ec2rolecreds"
	"github.com/aws/aws-sdk-go-v2/credentials/endpointcreds"
	"github.com/aws/aws-sdk-go-v2/credentials/stscreds"
	"github.com/aws/aws-sdk-go-v2/feature/ec2/imds"
	"github.com/aws/aws-sdk-go-v2/service/sts"

	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/provider/oauthclient"
	"github.com/notifier/notifier/internal/text/keyfile"
	"github.com/notifier/notifier/internal/text/lazyregexp"
)

// AWSConfig holds AWS credentials: either an access key or FromEnvironment.
type AWSConfig struct {
	AccessKeyID     string `yaml:"access_key_id"`
	SecretAccessKey string `yaml:"secret_access_key"`
	// SessionToken accompanies a temporary access key.
	SessionToken string `yaml:"session_token"`
	// FromEnvironment uses the first of these sources: the AWS_ACCESS_KEY_ID variable, a web
	// identity token (EKS), the container's role (ECS, EKS Pod Identity) and the EC2 instance's role.
	FromEnvironment bool `yaml:"from_environment"`
}

var (
	awsRegion = lazyregexp.New(`^[a-z]+(-[a-z]+)+-[0-9]+$`)
	awsHost   = lazyregexp.New(`(?i)\.amazonaws\.(com|eu)$`)
)

func (c Config) checkAWS() (wrong []*channels.FieldError) {
	if !awsRegion.MatchString(c.Region) {
		wrong = append(wrong, channels.FieldErrorf("region", "must be an AWS region, such as eu-west-1"))
	}
	switch a := c.AWS; {
	case a == nil:
		wrong = append(wrong, channels.FieldErrorf("aws", "must have access_key_id and secret_access_key, or from_environment: true"))
	case a.FromEnvironment && *a != AWSConfig{FromEnvironment: true}:
		wrong = append(wrong, channels.FieldErrorf("aws.from_environment", "cannot be combined with other aws fields"))
	case !a.FromEnvironment:
		wrong = append(wrong, checkCredential("aws.access_key_id", a.AccessKeyID)...)
		wrong = append(wrong, checkCredential("aws.secret_access_key", a.SecretAccessKey)...)
		if a.SessionToken != "" {
			wrong = append(wrong, checkCredential("aws.session_token", a.SessionToken)...)
		}
	}
	return wrong
}

const (
	// containerHost serves the credentials of an ECS task.
	containerHost = "http://169.254.170.2"
	// localTimeout limits a request to the container's or instance's credential service.
	localTimeout = 3 * time.Second
)

// awsCredentials returns the account's source of credentials, without querying it. The SDK's
// config package would also read profiles, but adds twice as much to the binary.
func awsCredentials(cfg Config) (aws.CredentialsProvider, error) {
	if a := cfg.AWS; !a.FromEnvironment {
		return credentials.NewStaticCredentialsProvider(a.AccessKeyID, a.SecretAccessKey, a.SessionToken), nil
	}
	if id := os.Getenv("AWS_ACCESS_KEY_ID"); id != "" {
		return credentials.NewStaticCredentialsProvider(id, os.Getenv("AWS_SECRET_ACCESS_KEY"), os.Getenv("AWS_SESSION_TOKEN")), nil
	}
	role, err := roleCredentials(cfg)
	if err != nil {
		return nil, err
	}
	return aws.NewCredentialsCache(role, func(o *aws.CredentialsCacheOptions) { o.ExpiryWindow = tokenMargin }), nil
}

func roleCredentials(cfg Config) (aws.CredentialsProvider, error) {
	if file := lookupTokenFile("AWS_WEB_IDENTITY_TOKEN_FILE"); file.path != "" {
		return webIdentityCredentials(cfg, file)
	}
	// These services are on private addresses, and must not be reached through a proxy.
	local := &http.Client{Timeout: localTimeout, Transport: &http.Transport{DisableKeepAlives: true}}
	url := os.Getenv("AWS_CONTAINER_CREDENTIALS_FULL_URI")
	if path := os.Getenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"); path != "" {
		url = containerHost + path
	}
	if url == "" {
		return ec2rolecreds.New(func(o *ec2rolecreds.Options) {
			o.Client = imds.New(imds.Options{HTTPClient: local, Retryer: aws.NopRetryer{}})
		}), nil
	}
	return endpointcreds.New(url, func(o *endpointcreds.Options) {
		o.HTTPClient, o.Retryer, o.AuthorizationToken = local, aws.NopRetryer{}, os.Getenv("AWS_CONTAINER_AUTHORIZATION_TOKEN")
		if file := lookupTokenFile("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"); file.path != "" {
			o.AuthorizationTokenProvider = file
		}
	}), nil
}

func webIdentityCredentials(cfg Config, file awsTokenFile) (aws.CredentialsProvider, error) {
	role := os.Getenv("AWS_ROLE_ARN")
	if role == "" {
		return nil, errors.New("load AWS credentials: AWS_WEB_IDENTITY_TOKEN_FILE is set without AWS_ROLE_ARN")
	}
	tlsConfig, err := cfg.AccountConfig.TLS()
	if err != nil {
		return nil, err
	}
	options := sts.Options{Region: cfg.Region, Retryer: aws.NopRetryer{}, HTTPClient: &http.Client{
		Timeout:   oauthclient.Timeout,
		Transport: &http.Transport{DialContext: cfg.ProviderDialer(tlsConfig), TLSClientConfig: tlsConfig, DisableKeepAlives: true},
	}}
	if url := os.Getenv("AWS_ENDPOINT_URL_STS"); url != "" {
		options.BaseEndpoint = &url
	}
	return stscreds.NewWebIdentityRoleProvider(sts.New(options), role, file, func(o *stscreds.WebIdentityRoleOptions) {
		o.RoleSessionName = cmp.Or(os.Getenv("AWS_ROLE_SESSION_NAME"), "notifier")
	}), nil
}

// awsTokenFile is a token file that an environment variable names. It is read for each use, because the platform
// rotates the token.
type awsTokenFile struct{ variable, path string }

func lookupTokenFile(variable string) awsTokenFile {
	return awsTokenFile{variable, os.Getenv(variable)}
}

// GetIdentityToken implements [stscreds.IdentityTokenRetriever].
func (f awsTokenFile) GetIdentityToken() ([]byte, error) {
	b, err := keyfile.Read(f.path)
	if err != nil {
		return nil, fmt.Errorf("%s must name a readable file: %w", f.variable, err)
	}
	return b, nil
}

// GetToken implements [endpointcreds.AuthTokenProvider].
func (f awsTokenFile) GetToken() (string, error) {
	b, err := f.GetIdentityToken()
	if err != nil {
		return "", err
	}
	return parseToken(f.path, b)
}
