import json
import os
import urllib.request
from datetime import datetime, timedelta, timezone

SERVER = os.environ.get("NOTIFIER_SERVER", "http://127.0.0.1:8080")
API_KEY = os.environ.get("NOTIFIER_API_KEY")


def call(method, path, body=None):
    """Sends a request, then prints and returns the response. Raises urllib.error.HTTPError."""
    headers = {"Content-Type": "application/json"}
    if API_KEY:
        headers["Authorization"] = "Bearer " + API_KEY
    data = json.dumps(body).encode() if body else None
    request = urllib.request.Request(SERVER + path, data, headers, method=method)
    with urllib.request.urlopen(request, timeout=40) as response:
        result = json.load(response)
    print(method, path, json.dumps(result))
    return result


# Schedule a notification for tomorrow.
sent = call("POST", "/v1/notifications", {
    "key": "order-108/shipped", "type": "order_shipped", "recipient": "u_42",
    "to": {"email": [{"address": "ann@example.com"}]}, "data": {"order_id": "108", "carrier": "DHL"},
    "send_at": (datetime.now(timezone.utc) + timedelta(days=1)).isoformat()})
# Retrieve it by ID and by key, search for it, and cancel it.
call("GET", "/v1/notifications/" + sent["id"])
call("GET", "/v1/notifications?key=order-108/shipped")
call("GET", "/v1/notifications?recipient=u_42&state=pending")
call("DELETE", "/v1/notifications/" + sent["id"] + "?why=returned")
# Preview a bulk resolution and a bulk redrive.
call("POST", "/v1/resolutions", {"filter": {"state": "unknown"}, "everyone": True, "sent": False, "dry_run": True})
call("POST", "/v1/redrives", {"filter": {"state": "dead"}, "everyone": True, "dry_run": True})
# Create, list and remove a suppression.
placed = call("POST", "/v1/suppressions", {"recipient": "u_42", "type": "weekly_digest", "cause": "unsubscribe"})
call("GET", "/v1/suppressions?recipient=u_42")
call("DELETE", "/v1/suppressions/" + placed["id"] + "?why=resubscribed")
# Create, list and end a pause.
pause = call("POST", "/v1/pauses", {"type": "weekly_digest", "why": "wrong content"})
call("GET", "/v1/pauses")
call("DELETE", "/v1/pauses/" + pause["id"] + "?why=corrected")
