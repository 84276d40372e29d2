import os
from datetime import datetime, timedelta, timezone

import grpc
from notifier.v1 import notifier_pb2 as pb
from notifier.v1 import notifier_pb2_grpc

API_KEY = os.environ.get("NOTIFIER_API_KEY")


def call(method, request):
    """Sends a request, then prints and returns the response. Raises grpc.RpcError."""
    response = method(request, timeout=40, metadata=[("authorization", "Bearer " + API_KEY)] if API_KEY else [])
    print(type(response).__name__, response)
    return response


with grpc.insecure_channel(os.environ.get("NOTIFIER_GRPC", "127.0.0.1:8090")) as channel:
    service = notifier_pb2_grpc.NotifierServiceStub(channel)
    # Schedule a notification for tomorrow.
    message = pb.SendRequest(key="order-115/shipped", type="order_shipped", recipient="u_42",
                             to=pb.Addresses(email=[pb.EmailAddress(address="ann@example.com")]),
                             data='{"order_id": "115", "carrier": "DHL"}')
    message.send_at.FromDatetime(datetime.now(timezone.utc) + timedelta(days=1))
    sent = call(service.Send, message).notification
    # Retrieve it by ID and by key, search for it, and cancel it.
    call(service.Get, pb.GetRequest(id=sent.id))
    call(service.Get, pb.GetRequest(key="order-115/shipped"))
    call(service.List, pb.ListRequest(recipient="u_42", state="pending"))
    call(service.Cancel, pb.CancelRequest(id=sent.id, why="returned"))
    # Preview a bulk resolution and a bulk redrive.
    call(service.ResolveAll, pb.ResolveAllRequest(filter=pb.Filter(state="unknown"), everyone=True, sent=False, dry_run=True))
    call(service.RedriveAll, pb.RedriveAllRequest(filter=pb.Filter(state="dead"), everyone=True, dry_run=True))
    # Create, list and remove a suppression.
    placed = call(service.Suppress, pb.SuppressRequest(recipient="u_42", type="weekly_digest", cause="unsubscribe"))
    call(service.ListSuppressions, pb.ListSuppressionsRequest(recipient="u_42"))
    call(service.Unsuppress, pb.UnsuppressRequest(id=placed.suppression.id, why="resubscribed"))
    # Create, list and end a pause.
    paused = call(service.Pause, pb.PauseRequest(type="weekly_digest", why="wrong content"))
    call(service.ListPauses, pb.ListPausesRequest())
    call(service.Resume, pb.ResumeRequest(id=paused.pause.id, why="corrected"))
