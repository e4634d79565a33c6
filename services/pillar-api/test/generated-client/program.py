"""Uses the client that openapi-python-client generates. The test checks this file with mypy, and then runs it."""

import json
import os
from datetime import datetime, timezone
from io import BytesIO
from typing import TypeVar

from colonnade_client import AuthenticatedClient, models
from colonnade_client.api.collections import post_collections, put_collections_id_rule
from colonnade_client.api.estate_files import post_estate_files_apply, post_estate_files_plan
from colonnade_client.api.events import post_events, post_events_ack, post_events_next
from colonnade_client.api.export import get_export
from colonnade_client.api.health import get_health
from colonnade_client.api.identity import post_identity_token
from colonnade_client.api.import_ import post_import
from colonnade_client.api.pillars import delete_pillars_pid, post_pillars, put_pillars_pid
from colonnade_client.api.repositories import post_repositories
from colonnade_client.api.review import put_review
from colonnade_client.types import File

T = TypeVar("T")


def expect(kind: type[T], response: object) -> T:
    assert isinstance(response, kind), response
    return response


def connect(token: str) -> AuthenticatedClient:
    return AuthenticatedClient(os.environ["COLONNADE_URL"], token)


def write_pillar(client: AuthenticatedClient) -> None:
    body = models.PillarCreate(tgt_type=models.TargetType.ROOT, name="motd", value=1)
    created = expect(models.Pillar, post_pillars.sync(client=client, body=body))
    assert created.created_at.tzinfo is not None
    changed = put_pillars_pid.sync(created.pid, client=client, if_match=created.etag, body=models.PillarUpdate(value=2))
    assert expect(models.Pillar, changed).value == 2
    stale = delete_pillars_pid.sync(created.pid, client=client, if_match=created.etag)
    assert expect(models.Problem, stale).code == models.ErrorCode.PRECONDITION_FAILED


def write_rule(client: AuthenticatedClient) -> None:
    post_collections.sync(client=client, body=models.CollectionCreate(id="web", name="Web"))
    rule = models.RuleAll([models.RuleNot(models.RuleIn(field="os.name", op="in", values=["Debian"]))])
    collection = put_collections_id_rule.sync("web", client=client, if_match="*", body=rule)
    assert expect(models.Collection, collection).rule == rule


def send_records(client: AuthenticatedClient) -> None:
    exported = expect(File, get_export.sync(client=client, format_=models.BulkFormat.JSON))
    report = expect(models.ImportReport, post_import.sync(client=client, body=exported, dry_run=True))
    assert (report.dry_run, report.counts.pillars.unchanged) == (True, 1)
    put_review.sync(client=client, body=models.ReviewUpdate(enabled=True))
    repository = models.RepositoryCreate(id="main", owns=[models.EnvironmentScopeInput(kind="env", id="staging")])
    clock = expect(models.Repository, post_repositories.sync(client=client, body=repository)).clock
    head = json.dumps({"kind": "head", "records": 0, "seen": clock, "repository": "main", "commit": "a" * 40}).encode()
    plan = expect(models.Plan, post_estate_files_plan.sync(client=client, body=File(BytesIO(head))))
    applied = post_estate_files_apply.sync(client=client, body=File(BytesIO(head)), confirm=plan.digest)
    assert expect(models.Plan, applied).counts == plan.counts


def exchange_events(client: AuthenticatedClient) -> None:
    now = datetime.now(timezone.utc).replace(microsecond=0)
    for body in (
        models.EventPublish(id="short", type_="order.placed", time=now, data=42),
        models.CloudEvent(specversion="1.0", source="/eu", id="structured", type_="order.placed", time=now, data=42),
    ):
        assert expect(models.PublishResult, post_events.sync(client=client, body=body)).duplicate is False
        [item] = expect(models.Deliveries, post_events_next.sync(client=client, body=models.EventPoll(wait_s=30))).items
        assert (item.event.type_, item.event.time, item.event.data) == ("order.placed", now, 42)
        post_events_ack.sync(client=client, body=models.EventAck([item.receipt]))
        print(item.event.id)


admin = connect(os.environ["TOKEN"])
write_pillar(admin)
write_rule(admin)
send_records(admin)
expect(models.Health, get_health.sync(client=admin))
identity = expect(models.IdentityToken, post_identity_token.sync(client=connect(os.environ["KEY"])))
exchange_events(connect(identity.token))
