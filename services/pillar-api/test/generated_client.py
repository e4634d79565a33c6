"""Creates, changes and deletes a pillar with a client that openapi-python-client made of the document."""

import inspect
import os

from generated import AuthenticatedClient
from generated.api.pillars import delete_pillars_pid, get_pillars_pid, post_pillars, put_pillars_pid
from generated.models import PostPillarsBody, PutPillarsPidBody

client = AuthenticatedClient(os.environ["URL"], os.environ["TOKEN"])
assert inspect.signature(put_pillars_pid.sync).parameters["if_match"].default is inspect.Parameter.empty

made = post_pillars.sync(client=client, body=PostPillarsBody.from_dict({"tgt_type": "root", "name": "a", "value": 1}))
changed = put_pillars_pid.sync(made.pid, client=client, if_match=made.etag, body=PutPillarsPidBody(value=2))
stale = delete_pillars_pid.sync(made.pid, client=client, if_match=made.etag)
delete_pillars_pid.sync(made.pid, client=client, if_match=changed.etag)
print(made.value, changed.value, stale.status, get_pillars_pid.sync(made.pid, client=client).status)
