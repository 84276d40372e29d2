package channels

import "context"

// LiveChecker is implemented by a Channel that can verify its credentials without
// delivering a message.
type LiveChecker interface {
	// Check returns an error if the credentials cannot be verified. An implementation
	// with no provider to query validates them offline and documents that.
	Check(ctx context.Context) error
}

// LiveVerifier is implemented by a Channel whose live check also tests the account's sender
// and reports its own limits. Callers prefer it to [LiveChecker].
type LiveVerifier interface {
	// Verify tests the credentials and the sender without delivering a message. It returns an
	// error if the provider rejects either or cannot be reached. Otherwise, each note names
	// something that was not verified and why, such as "the sender, because the API key cannot
	// list domains".
	Verify(ctx context.Context) (notVerified []string, err error)
}
