package fcm

import (
	"strings"

	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/provider/adapter"
	"github.com/notifier/notifier/internal/text/lazyregexp"
)

// scope is the OAuth scope, limited to messaging.
// https://firebase.google.com/docs/cloud-messaging/send/v1-api
const scope = "https://www.googleapis.com/auth/firebase.messaging"

// Config configures an FCM account: its Google credentials and its Firebase project.
type Config struct {
	channels.AccountConfig `yaml:",inline"`

	// CredentialsFile is the JSON key file of a service account, or a Workload Identity Federation file.
	CredentialsFile string `yaml:"credentials_file"`
	// Credentials replaces CredentialsFile with the file's content, which may be in base64.
	Credentials string `yaml:"credentials"`
	// ProjectID is the Firebase project. It defaults to the one in the credentials.
	ProjectID string `yaml:"project_id"`
	// FromEnvironment replaces CredentialsFile with the file that GOOGLE_APPLICATION_CREDENTIALS names or,
	// without that variable, with Google Cloud's metadata server. It requires ProjectID.
	// After replacing that file, restart the node. The credentials of "gcloud auth" are not read.
	FromEnvironment bool `yaml:"from_environment"`
}

// projectID matches Google Cloud project IDs, including legacy domain-scoped ones.
// https://cloud.google.com/resource-manager/docs/creating-managing-projects
var projectID = lazyregexp.New(`^([a-z0-9.-]+:)?[a-z][a-z0-9-]{4,28}[a-z0-9]$`)

// Validate returns all configuration errors. It does not read files.
func (c Config) Validate() []*channels.FieldError {
	wrong := adapter.ValidateAccount(c.AccountConfig, false, "")
	switch {
	case !c.FromEnvironment && c.CredentialsFile == "" && c.Credentials == "":
		wrong = append(wrong, channels.FieldErrorf("credentials_file", "is required: set credentials_file to the path of a service account's JSON key file or a federation file, "+
			"or credentials to its content; on Google Cloud, set from_environment: true instead"))
	case c.Credentials != "" && c.CredentialsFile != "":
		wrong = append(wrong, channels.FieldErrorf("credentials", "cannot be combined with credentials_file"))
	case c.FromEnvironment && c.Credentials != "":
		wrong = append(wrong, channels.FieldErrorf("from_environment", "cannot be combined with credentials"))
	case c.FromEnvironment && c.CredentialsFile != "":
		wrong = append(wrong, channels.FieldErrorf("from_environment", "cannot be combined with credentials_file"))
	case c.FromEnvironment && c.ProjectID == "":
		wrong = append(wrong, channels.FieldErrorf("project_id", "is required with from_environment: the ID of the Firebase project, such as my-shop-1a2b3"))
	}
	if c.ProjectID != "" && !projectID.MatchString(c.ProjectID) {
		wrong = append(wrong, channels.FieldErrorf("project_id", "invalid project ID %q: use an ID such as my-shop-1a2b3, or omit it to use the key file's project", c.ProjectID))
	}
	return wrong
}

// baseURL returns the API's base URL, or "" for the SDK's default.
func (c Config) baseURL() string {
	if c.Endpoint == "" {
		return ""
	}
	return strings.TrimSuffix(c.Endpoint, "/") + "/v1"
}
