# Starts an iOS Live Activity. Every start creates an activity, so it must not be retried.
# This has run only against the simulator, and not against Apple or a phone.
#
# Copy policies/ and templates/ to your project, and reload the server. Send this type to the app's
# push-to-start token (iOS 17.2 or later). The app then gets a token for the activity, and passes it to
# your server for order_progress.
#
#   notifier send -type order_start -recipient u_42 -key order-42/start -data id=42 -to apns=START_TOKEN
order: claim_first
expires_after: 10m
channels: [apns]
data:
  id: {filled: true, example: "42"}
