# content-state must match your app's Swift types exactly, including numbers.
# Otherwise, Apple accepts the push and the phone drops it.
live_activity:
  event: "{{.event}}"   # update or end
  content-state: {status: "{{.status}}", minutes: "{{.minutes}}"}
