package email

import (
	"context"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/emersion/go-smtp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
)

// parseReply splits a reply into its code, enhanced code and text, as go-smtp does.
func parseReply(reply string) *smtp.SMTPError {
	code, words, _ := strings.Cut(reply, " ")
	e := &smtp.SMTPError{Message: words}
	e.Code, _ = strconv.Atoi(code)
	first, rest, _ := strings.Cut(words, " ")
	parts := strings.Split(first, ".")
	if len(parts) != 3 {
		return e
	}
	for i, p := range parts {
		n, err := strconv.Atoi(p)
		if err != nil {
			e.EnhancedCode = smtp.EnhancedCode{}
			return e
		}
		e.EnhancedCode[i] = n
	}
	e.Message = rest
	return e
}

// An account error defers the message at every stage.
func TestClassifyError_AccountErrors(t *testing.T) {
	t.Parallel()
	const credentials, throttled = notifier.ReasonBadCredentials, notifier.ReasonThrottled
	for reply, want := range map[string]notifier.Reason{
		// Amazon SES
		"454 Throttling failure: Maximum sending rate exceeded.":                                                                                                          throttled,
		"454 Throttling failure: Daily message quota exceeded.":                                                                                                           throttled,
		"554 Message rejected: Email address is not verified. The following identities failed the check in region EU-WEST-1: shop@example.com":                            credentials,
		"554 Access denied: User `arn:aws:iam::1:user/mail' is not authorized to perform `ses:SendRawEmail' on resource `arn:aws:ses:eu-west-2:1:identity/a@example.com'": credentials,
		"554 Message rejected: Sending suspended for this account. For more information, please check the inbox of the email address":                                     credentials,
		"554 Message rejected: Sending paused for this account.":                                                                                                          credentials,
		"554 Email sending for the account is paused.":                                                                                                                    credentials,
		// The name in EHLO
		"550 5.7.1 <web-1.internal>: Helo command rejected: Access denied":        credentials,
		"504 5.5.2 <web-1>: Helo command rejected: need fully-qualified hostname": credentials,
		"450 4.7.1 <web-1.internal>: Helo command rejected: Host not found":       credentials,
		"550 Access denied - Invalid HELO name (See RFC2821 4.1.1.1)":             credentials,
		// Microsoft 365
		"550 5.7.60 SMTP; Client does not have permissions to send as this sender":                                                         credentials,
		"554 5.2.252 SendAsDenied; a@example.com not allowed to send as b@example.com":                                                     credentials,
		"554 5.2.0 STOREDRV.Submission.Exception:SendAsDeniedException.MapiExceptionSendAsDenied; Failed to process message":               credentials,
		"554 5.2.0 STOREDRV.Submission.Exception:SubmissionQuotaExceededException; Failed to process message":                              throttled,
		"554 5.2.0 STOREDRV.Submission.Exception:OutboundSpamException; Failed to process message due to a permanent exception":            credentials,
		"550 5.1.8 Access denied, bad outbound sender AS(42004)":                                                                           credentials,
		"550 5.1.90 Your message can't be sent because you've reached your daily limit for message recipients":                             throttled,
		"550 5.7.233 Your message can't be sent because your tenant has exceeded its daily limit for sending email to external recipients": throttled,
		"550 5.7.705 Access denied, tenant has exceeded threshold":                                                                         credentials,
		"550 5.7.708 Service unavailable. Access denied, traffic not accepted from this IP":                                                credentials,
		"530 5.7.57 Client not authenticated to send mail":                                                                                 credentials,
		"550 5.7.54 SMTP; Unable to relay recipient in non-accepted domain":                                                                credentials,
		"550 5.7.30 Basic authentication is not supported for Client Submission":                                                           credentials,
		"550 5.7.1 Unable to relay": credentials,
		// Gmail and Google Workspace
		"550 5.4.5 Daily user sending limit exceeded. For more information on Gmail sending limits go to":              throttled,
		"550 5.7.1 Daily SMTP relay limit exceeded for customer. For more information on SMTP relay sending limits":    throttled,
		"450 4.2.1 Peak SMTP relay limit exceeded for customer.":                                                       throttled,
		"550 5.7.0 Mail relay denied 192.0.2.1. Invalid credentials for relay for one of the domains":                  credentials,
		"550 5.7.1 Invalid credentials for relay 192.0.2.1. The IP address you've registered doesn't match the domain": credentials,
		// SendGrid, Mailgun, Postmark, Resend, SMTP2GO, Brevo, SparkPost
		"550 The from address does not match a verified Sender Identity. Mail cannot be sent until this error is resolved.":                    credentials,
		"403 You are not authorized to send from that email address":                                                                           credentials,
		"451 Authentication failed: Maximum credits exceeded":                                                                                  throttled,
		"550 Unauthenticated senders not allowed":                                                                                              credentials,
		"550 5.7.1 Domain mg.example.com is not allowed to send: The domain is unverified and requires DNS configuration.":                     credentials,
		"554 Sandbox subdomains are for test purposes only. Please add your own domain or add the address to authorized recipients":            credentials,
		"550 The 'From' address you supplied (a@example.com) is not a Sender Signature on your account.":                                       credentials,
		"550 While your account is pending approval, all recipient addresses must share the same domain":                                       credentials,
		"550 The example.com domain is not verified. Please, add and verify your domain":                                                       credentials,
		"550 You can only send testing emails to your own email address":                                                                       credentials,
		"550 From header sender domain not verified.\nOn your Settings > Sender Domains page\nverify the sender domain to be allowed to send.": credentials,
		"525 5.7.1 Unauthorized IP address":                                                                                                    credentials,
		"550 5.7.1 Unconfigured Sending Domain <example.com>":                                                                                  credentials,
		// Postal
		"530 From/Sender name is not valid": credentials,
		// Postfix
		"554 5.7.1 <ann@example.com>: Relay access denied":                                              credentials,
		"454 4.7.1 <ann@example.com>: Relay access denied":                                              credentials,
		"553 5.7.1 <a@example.com>: Sender address rejected: not owned by user shop":                    credentials,
		"553 5.7.1 <a@example.com>: Sender address rejected: not logged in":                             credentials,
		"550 5.1.8 <a@shop.example>: Sender address rejected: Domain not found":                         credentials,
		"554 5.7.1 <unknown[192.0.2.1]>: Client host rejected: Access denied":                           credentials,
		"554 5.7.1 <ann@example.com>: Recipient address rejected: You have exceeded your Outmail quota": throttled,
		// Exim and hosting providers that customize it
		"554 5.7.1 Service unavailable; Client host [192.0.2.1] blocked using zen.spamhaus.org": credentials,
		"550 5.7.1 Your IP 192.0.2.1 is listed on a blocklist":                                  credentials,
		"550 relay not permitted":                                 credentials,
		"550 Sender verify failed":                                credentials,
		"550 authentication required":                             credentials,
		"550 Outgoing mail from shop.example has been suspended.": credentials,
		"550 Domain shop.example has exceeded the max emails per hour (200/200 (100%)) allowed. Message discarded.": throttled,
		"553 Relaying disallowed as a@example.com":             credentials,
		"553 Mail from must equal authorized user":             credentials,
		"550 5.7.0 From address is not one of your addresses.": credentials,
		"554 5.7.1 Account suspended":                          credentials,
		"550 Your subscription has expired":                    credentials,
		"550 5.7.1 Message quota exceeded":                     throttled,
		"550 You have exceeded the maximum number of messages": throttled,
		"550 Quota exceeded for your account":                  throttled,
		"550 5.7.1 sending quota exceeded":                     throttled,
	} {
		for _, at := range []stage{stageMail, stageRcpt, stageDot} {
			got := classifyError(context.Background(), at, parseReply(reply), "ann@example.com")
			if got.Outcome != notifier.OutcomeNotSent || got.Reason != want || got.AccountWide != (want == throttled) {
				t.Errorf("%s\nat stage %d: got %+v, want not_sent, %s", reply, at, got, want)
			}
		}
	}
}

// Similar wording about one recipient or message is not an account error.
func TestClassifyError_RecipientErrors(t *testing.T) {
	t.Parallel()
	const dead, refused = notifier.ReasonInvalidAddress, notifier.ReasonRefused
	for reply, want := range map[string]notifier.Reason{
		"550 5.1.1 <ann@example.com>: Recipient address rejected: User unknown in relay recipient table":                                                             dead,
		"550 5.1.10 RESOLVER.ADR.RecipientNotFound; Recipient not found by SMTP address lookup":                                                                      dead,
		"550 5.2.1 The email account that you tried to reach is disabled.":                                                                                           refused,
		"552 5.2.2 The email account that you tried to reach is over quota.":                                                                                         refused,
		"552 5.2.2 <ann@example.com>: Quota exceeded (mailbox for user is full)":                                                                                     refused,
		"550 5.2.122 The recipient has exceeded their limit for the number of messages they can receive per hour":                                                    refused,
		"550 5.7.1 Our system has detected that this message is likely unsolicited mail. To reduce the amount of spam sent to Gmail, this message has been blocked.": refused,
		"552 Quota exceeded":                                                     refused,
		"550 Mailbox disabled, not accepting messages":                           refused,
		"550 5.2.1 Account disabled":                                             refused,
		"550 This user's account is suspended":                                   refused,
		"554 Message rejected: Address blacklisted.":                             refused,
		"550 5.7.1 <ann@example.com>: Recipient address rejected: Access denied": refused,
		"550 5.7.133 RESOLVER.RST.SenderNotAuthenticatedForGroup; authentication required; Delivery restriction check failed":                             refused,
		"550 5.7.1 You do not have permission to send to this recipient":                                                                                  refused,
		"550 5.7.703 Your message can't be delivered because messages to ann@example.com are blocked by your organization using Tenant Allow Block List.": refused,
		"552 5.2.3 Your message exceeded Google's message size limits.":                                                                                   refused,
		"550 5.7.1 Our system has detected that this message is likely unsolicited mail":                                                                  refused,
		"554 5.6.0 Message rejected as spam by content filtering, sent by relay.sending.example":                                                          refused,
	} {
		for _, at := range []stage{stageRcpt, stageDot} {
			got := classifyError(context.Background(), at, parseReply(reply), "ann@example.com")
			if got.Outcome == notifier.OutcomeNotSent || got.Reason != want {
				t.Errorf("%s\nat stage %d: got %+v, want %s", reply, at, got, want)
			}
		}
	}
	for _, reply := range []string{
		"452 4.2.2 The email account that you tried to reach is over quota.",
		"450 4.2.1 The user you are trying to contact is receiving mail at a rate that prevents additional messages from being delivered.",
		"450 4.1.1 <ann@example.com>: Recipient address rejected: unverified address: Address verification in progress",
		"450 4.2.122 The recipient has exceeded their limit for the number of messages they can receive per hour",
		"421 4.7.0 Too many connections from your IP address",
		"421 4.7.0 Connection limit exceeded for your account",
		"451 4.7.1 Greylisting in action, please come back in 5 minutes",
		"432 4.3.2 Concurrent connections limit exceeded. Visit https://aka.ms/concurrent_sending for more information.",
		"432 4.3.2 STOREDRV.Deliver; recipient thread limit exceeded",
		"451 Temporary local problem - please try later",
		"421 Too many concurrent SMTP connections",
	} {
		if got := classifyError(context.Background(), stageRcpt, parseReply(reply), ""); got.Reason != notifier.ReasonThrottled || got.AccountWide {
			t.Errorf("%s: got %+v, want throttled, for this mail alone", reply, got)
		}
	}
}

// A limit that the server applies before it has received the email lowers the concurrency.
func TestClassifyError_Congested(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		at    stage
		reply string
		want  bool
	}{
		{stageConnect, "554 5.7.1 Rate limit exceeded", true},
		{stageAuth, "454 4.7.0 Too many login attempts, please try again later.", true},
		{stageAuth, "421 4.7.0 You are logging in too fast", true},
		{stageMail, "451 4.7.1 Rate limit exceeded", true},
		{stageRcpt, "550 5.4.5 Daily user sending limit exceeded", true},
		{stageAuth, "535 5.7.8 Username and Password not accepted", false},
		{stageRcpt, "451 4.7.1 Greylisted", false},
		{stageRcpt, "451 4.7.1 Rate limit exceeded for this recipient", false},
		{stageDot, "454 Throttling failure: Maximum sending rate exceeded.", false},
		{stageDot, "550 5.4.5 Daily user sending limit exceeded", false},
	} {
		got := classifyError(t.Context(), tc.at, parseReply(tc.reply), "ann@example.com")
		if got.Outcome != notifier.OutcomeNotSent || got.Congested != tc.want {
			t.Errorf("%s at stage %d: got %+v, want not_sent and Congested = %v", tc.reply, tc.at, got, tc.want)
		}
	}
}

// A per-second rate limit pauses the account for only one second.
func TestClassifyError_PerSecondLimit(t *testing.T) {
	t.Parallel()
	for reply, want := range map[string]time.Duration{
		"454 Throttling failure: Maximum sending rate exceeded.":          time.Second,
		"454 Throttling failure: Daily message quota exceeded.":           0,
		"550 Too many requests. You can only make 2 requests per second.": time.Second,
	} {
		if got := classifyError(context.Background(), stageDot, parseReply(reply), ""); got.RetryAfter != want || !got.AccountWide {
			t.Errorf("%s: got %+v, want all of the account to wait for %v", reply, got, want)
		}
	}
}

func TestClassifyError_CodeAndText(t *testing.T) {
	t.Parallel()
	var (
		dead      = channels.Result{Outcome: notifier.OutcomeInvalidAddress, Reason: notifier.ReasonInvalidAddress}
		refused   = channels.Result{Outcome: notifier.OutcomeRejected, Reason: notifier.ReasonRefused}
		tooBig    = channels.Result{Outcome: notifier.OutcomeRejected, Reason: notifier.ReasonBadContent}
		deferred  = channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonThrottled}
		throttled = channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonThrottled, AccountWide: true}
		account   = channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonBadCredentials}
	)
	for _, tc := range []struct {
		at    stage
		reply string
		want  channels.Result
	}{
		{stageRcpt, "552 5.1.1 mailbox is full, recipient is over quota", refused},
		{stageRcpt, "550 5.1.1 Quota exceeded", refused},
		{stageRcpt, "552 5.1.1", refused},
		{stageRcpt, "550 5.1.1 Mailbox temporarily unavailable", refused},
		{stageRcpt, "550 5.1.1 Relay access denied", refused},
		{stageDot, "550 5.1.1 Blocked as spam", refused},
		{stageRcpt, "552 5.1.1 No such user", dead},
		{stageRcpt, "550 5.1.1 <spam@quota.example>: see https://example.com/policy", dead},
		{stageRcpt, "550 5.1.1 The email account that you tried to reach does not exist. Please try again later", dead},
		{stageRcpt, "550 5.1.1 <shop@example.com>: Sender address rejected: User unknown", account},
		{stageRcpt, "530 5.1.1 Authentication required", account},
		{stageRcpt, "552 Recipient quota exceeded", refused},
		{stageRcpt, "550 Mailbox has exceeded its daily limit", refused},
		{stageRcpt, "550 5.2.1 Message quota exceeded", refused},
		{stageRcpt, "550 5.7.1 Sender rejected by recipient", refused},
		{stageRcpt, "550 User unknown, relaying denied", refused},
		{stageRcpt, "554 <ann@example.com>: account disabled", refused},
		{stageDot, "554 5.7.1 Malware detected by sandbox", refused},
		{stageRcpt, "451 4.7.1 Rate limit exceeded for this recipient", deferred},
		{stageRcpt, "450 4.2.1 Mailbox is rate limited", deferred},
		{stageConnect, "554 Too many connections", deferred},
		{stageDot, "550 Too many requests", throttled},
		{stageDot, "550 Too many requests. You can only make 2 requests per second.", throttled},
		{stageRcpt, "554 You are sending too fast", throttled},
		{stageDot, "554 5.2.2 Submission quota exceeded", throttled},
		{stageDot, "554 5.2.2 mailbox full; STOREDRV.Submission.Exception:QuotaExceededException", account},
		{stageMail, "552 Mailbox is full", account},
		// The sending limits of mailbox providers.
		{stageDot, "550 5.4.6 Unusual sending activity detected. Please try after sometime.", throttled},
		{stageDot, "554 5.7.1 Excessive message rate from sender", throttled},
		{stageRcpt, "550 You have sent too many emails", throttled},
		{stageRcpt, "550 User has sent too many messages", throttled},
		{stageRcpt, "550 Over the limit of messages sent per hour", throttled},
		{stageRcpt, "554 5.7.1 <DATA>: Data command rejected: only 10 messages per day", throttled},
		{stageDot, "550 Only 10 messages per day", throttled},
		{stageRcpt, "550 You can only send 200 emails per hour", throttled},
		{stageRcpt, "553 sorry, too many emails (#5.7.1)", throttled},
		{stageDot, "554 5.7.1 Disabled by user from hPanel", account},
		{stageRcpt, "550 Requested action not taken: mailbox unavailable\nFailure sending mail. Try again later", deferred},
		{stageRcpt, "554 5.7.0 Please try later", deferred},
		{stageDot, "554 5.0.0 Error: transaction failed: Too many failed send attempts. Try again later", throttled},
		// The account errors of Brevo and Proton Bridge.
		{stageDot, "502 5.7.0 Your SMTP account is not yet activated. Please contact us to request activation.", account},
		{stageDot, "554 5.0.0 Error: transaction failed: The account is not available in Bridge. Verify the outgoing server settings", account},
		{stageDot, "554 5.0.0 Error: transaction failed: The sender address is not valid for this account.", account},
		{stageDot, "554 5.0.0 Error: transaction failed: You cannot send from this address: shop@example.com.", account},
		// Similar wording about one recipient or message.
		{stageRcpt, "550 Mailbox disabled by user", refused},
		{stageRcpt, "550 This account is not yet activated", refused},
		{stageRcpt, "554 5.6.0 Rejected, try again later", refused},
		{stageDot, "554 5.6.0 Rejected, try again later", refused},
		{stageDot, "550 5.7.1 Service unavailable", refused},
		{stageDot, "550 Requested action not taken: mailbox unavailable", refused},
		{stageRcpt, "554 5.7.1 <ann@example.com>: Recipient address rejected: Disabled by user from hPanel", refused},
		{stageRcpt, "550 Mailbox has too many emails", refused},
		{stageRcpt, "550 This user has been sent too many emails", refused},
		{stageRcpt, "550 You have sent too many messages to <ann@example.com>", refused},
		{stageRcpt, "550 5.7.1 This mailbox accepts at most 50 messages per hour", refused},
		{stageRcpt, "550 5.7.1 This mailbox accepts only 50 messages per hour", refused},
		{stageRcpt, "550 Only 10 messages per day to this address", refused},
		{stageRcpt, "553 sorry, too many emails for this recipient", refused},
		{stageRcpt, "550 5.2.1 Not available, try again later", refused},
		{stageRcpt, "550 Mailbox temporarily disabled, try again later", refused},
		{stageRcpt, "550 Mailbox full, try again later", refused},
		{stageRcpt, "550 <ann@example.com>: try again later", refused},
		{stageRcpt, "550 No such user here. Check the address and try again later", refused},
		{stageDot, "554 5.7.1 Message rejected as spam, try again later", refused},
		{stageDot, "554 5.7.1 Message content rejected, try again later", refused},
		{stageDot, "554 Virus found, try again later", refused},
		{stageMail, "552 Requested mail action aborted: exceeded storage allocation", tooBig},
	} {
		got := classifyError(t.Context(), tc.at, parseReply(tc.reply), "ann@example.com")
		if got.Outcome != tc.want.Outcome || got.Reason != tc.want.Reason || got.AccountWide != tc.want.AccountWide {
			t.Errorf("%s: got %+v, want %+v", tc.reply, got, tc.want)
		}
	}
}

// NotFinal would hide a relay that rejects everything from its alarm, and could start a failover.
func TestClassifyError_Unexplained(t *testing.T) {
	t.Parallel()
	for reply, want := range map[string]bool{
		"554":                                 true,
		"550 Rejected":                        true,
		"554 Transaction failed":              true,
		"554 5.0.0 Error: transaction failed": true,
		"550 5.3.0 Requested action aborted":  true,
		// The recipient
		"550 5.1.2 No":                false,
		"550 5.2.1 No":                false,
		"550 <ann@example.com>: No":   false,
		"550 Mailbox unavailable":     false,
		"550 No such user":            false,
		"550 Unknown domain":          false,
		"550 Unrouteable address":     false,
		"551 Not local":               false,
		"552 Quota exceeded":          false,
		"553 Requested action failed": false,
		// The message
		"554 5.3.4 No":         false,
		"554 5.6.0 No":         false,
		"554 Virus found":      false,
		"554 Duplicate header": false,
		// A policy
		"550 5.7.1 No":                    false,
		"550 Rejected for policy reasons": false,
		"550 Administrative prohibition":  false,
		"554 A link is on a blocklist":    false,
	} {
		for _, at := range []stage{stageRcpt, stageDot} {
			got := classifyError(t.Context(), at, parseReply(reply), "ann@example.com")
			if got.Outcome != notifier.OutcomeRejected || got.Unexplained != want || got.NotFinal {
				t.Errorf("%s at stage %d: got %+v, want rejected, with Unexplained %t and without NotFinal", reply, at, got, want)
			}
		}
	}
}

// An error reply after the final dot does not prove the email unsent if a proxy may already have forwarded it.
func TestClassifyError_AfterFinalDot(t *testing.T) {
	t.Parallel()
	const unknown, notSent = notifier.OutcomeUnknown, notifier.OutcomeNotSent
	for reply, want := range map[string]notifier.Outcome{
		"451": unknown,
		"451 4.3.0 Error: queue file write error":                       unknown,
		"451 Temporary local problem - please try later":                unknown,
		"421 4.4.2 Bad connection":                                      unknown,
		"421 4.3.2 Shutting down":                                       unknown,
		"451 4.7.0 Lost connection to the filter":                       unknown,
		"554 Sending failed: timeout expired":                           unknown,
		"554 5.3.0 Internal error, please try again later":              unknown,
		"554 5.7.0 Please try later":                                    unknown,
		"554 5.4.5 Congestion":                                          unknown,
		"451 4.7.0 Temporary server error. Please try again later":      unknown,
		"451 4.3.0 Storage unavailable":                                 unknown,
		"451 Unable to relay message":                                   unknown,
		"554 Error sending message: database is locked":                 unknown,
		"451 4.7.1 Try again later":                                     notSent,
		"451 Greylisted":                                                notSent,
		"452 4.3.1 Insufficient system resources":                       notSent,
		"450 4.2.2 Mailbox full":                                        notSent,
		"432 4.3.2 Concurrent connections limit exceeded":               notSent,
		"432 4.3.2 STOREDRV.ClientSubmit; sender thread limit exceeded": notSent,
		"421 4.4.2 Message submission rate has exceeded the limit":      notSent,
	} {
		if got := classifyError(t.Context(), stageDot, parseReply(reply), ""); got.Outcome != want {
			t.Errorf("%s after the dot: got %+v, want %v", reply, got, want)
		}
		if got := classifyError(t.Context(), stageRcpt, parseReply(reply), ""); got.Outcome != notSent {
			t.Errorf("%s before the dot: got %+v, want not_sent", reply, got)
		}
	}
}

// A reply's scope decides whether it can stall the account or open its circuit breaker.
func TestClassifyError_Scope(t *testing.T) {
	t.Parallel()
	const account, recipient, routine, connections = "account", "recipient", "routine", "connection limit"
	for _, tc := range []struct {
		at             stage
		reply          string
		templateSender bool
		want           string
	}{
		{stageConnect, "421 4.3.2 Service not available", false, account},
		{stageMail, "451 4.3.0 Try again later", false, account},
		{stageMail, "451 4.3.0 Try again later", true, recipient},
		{stageMail, "421 4.3.2 Service not available", true, account},
		{stageMail, "451 4.7.1 Greylisted", false, routine},
		{stageRcpt, "451 4.3.0 Temporary lookup failure", false, recipient},
		{stageRcpt, "452 4.3.1 Insufficient system storage", false, recipient},
		{stageRcpt, "554 5.7.0 Please try later", false, recipient},
		{stageRcpt, "421 4.3.2 Shutting down", false, account},
		{stageRcpt, "450 4.2.1 Mailbox is busy", false, routine},
		{stageRcpt, "452 Mailbox is full", false, routine},
		{stageConnect, "421 4.7.0 Too many connections", false, connections},
		{stageDot, "432 4.3.2 STOREDRV.ClientSubmit; sender thread limit exceeded", false, connections},
		{stageDot, "554 Your account is on probation and domains are limited to 100 messages / hour", false, account},
		{stageDot, "554 Configuration set <events> does not exist.", false, recipient},
		{stageDot, "554 Transaction failed: Configuration set 'user-events' does not exist.", false, recipient},
		{stageDot, "554 Sandbox subdomains are for test purposes only", false, recipient},
		{stageDot, "554 Message rejected: Email address is not verified. The following identities failed the check: ann@example.com", false, recipient},
		{stageDot, "554 Message rejected: Email address is not verified. The following identities failed the check: shop@example.com", false, account},
	} {
		m := message{to: "ann@example.com", templateSender: tc.templateSender}
		res := m.classifyError(t.Context(), tc.at, parseReply(tc.reply))
		got := map[[2]bool]string{{false, false}: account, {true, false}: recipient, {true, true}: routine, {false, true}: connections}[[2]bool{res.AddressOnly, res.Routine}]
		if res.Outcome != notifier.OutcomeNotSent || got != tc.want {
			t.Errorf("%s at stage %d: got %v with the scope %q, want not_sent and %q", tc.reply, tc.at, res.Outcome, got, tc.want)
		}
	}
}
