package config

import (
	"net/url"
	"strings"
)

// adviseOnRefreshTokens warns about a Microsoft refresh token. Microsoft returns a replacement with each access token,
// which notifier does not store.
func (c *checker) adviseOnRefreshTokens() {
	for name, account := range c.Channels.Email {
		if account.OAuth.RefreshToken != "" && isMicrosoftLogin(account.OAuth.TokenURL) {
			c.addWarning(at("channels", "email", name, "oauth", "refresh_token"),
				"a Microsoft refresh token expires after 90 days, and the account then sends no email; remove it and use the application permission SMTP.SendAsApp, or use token_file")
		}
	}
}

func isMicrosoftLogin(tokenURL string) bool {
	u, err := url.Parse(tokenURL)
	if err != nil {
		return false // the account's validation reports it
	}
	switch strings.ToLower(u.Hostname()) {
	case "login.microsoftonline.com", "login.microsoftonline.us", "login.microsoft.com", "login.windows.net",
		"login.partner.microsoftonline.cn", "login.chinacloudapi.cn":
		return true
	}
	return false
}
