"""Publishes one event in each mode of the official SDK, to EVENTS_URL with TOKEN."""
import os
from urllib.request import ProxyHandler, Request, build_opener

from cloudevents.core.bindings.http import to_binary_event, to_structured_event
from cloudevents.core.v1.event import CloudEvent

for mode, convert in (("binary", to_binary_event), ("structured", to_structured_event)):
    attributes = {"id": f"python-{mode}", "specversion": "1.0", "source": "/eu", "type": "order.placed", "region": "west"}
    message = convert(CloudEvent({**attributes, "datacontenttype": "application/json"}, {"total": 42}))
    headers = {**message.headers, "Authorization": f"Bearer {os.environ['TOKEN']}"}
    build_opener(ProxyHandler({})).open(Request(os.environ["EVENTS_URL"], message.body, headers))
