only:
  - "*@example.com"
  - example.com # want: only[1]: invalid pattern "example.com": must be an email address (*@example.com), a number (+1555*), a URL (https://*.example.com), at least 16 characters of a device token, or a channel name
