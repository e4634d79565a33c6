"""Teaches schemathesis to generate and parse the record streams that imports and exports use."""

import json
import os

import schemathesis
from hypothesis import strategies as st
from schemathesis.core.media_types import YAML_MEDIA_TYPES

SCALARS = st.none() | st.booleans() | st.integers() | st.floats() | st.text(max_size=20)
VALUES = st.recursive(
    SCALARS,
    lambda inner: st.lists(inner, max_size=3) | st.dictionaries(st.text(max_size=8), inner, max_size=3),
    max_leaves=6,
)
KINDS = st.sampled_from(["collection", "master", "minion", "pillar", "estate", "nothing"])
NAMES = st.sampled_from(["web", "salt-west", "web-1.example", "motd", ""]) | st.text(max_size=8)
# Mix the fields of all record kinds, so that some are valid for the kind and some are not.
RECORDS = st.fixed_dictionaries(
    {"kind": KINDS},
    optional={
        **{name: NAMES for name in ("id", "name", "owner", "parent_id", "master", "minion_id", "collection_id")},
        "tgt_type": st.sampled_from(["root", "minion", "collection", "task"]),
        "collections": st.lists(NAMES, max_size=2),
        "is_secret": st.booleans(),
        "value": VALUES,
        "more": VALUES,
    },
)
PARTS = st.lists(RECORDS.map(json.dumps) | st.text(max_size=40), max_size=4)


def encode(separator):
    return lambda parts: separator.join(parts).encode("utf-8", "surrogatepass")


# JSON is YAML, so both formats use the same records and differ only in the separator.
schemathesis.openapi.media_type("application/x-ndjson", PARTS.map(encode("\n")))
schemathesis.openapi.media_type("application/yaml", PARTS.map(encode("\n---\n")))


# Override every YAML media type, because schemathesis uses the first match and its parser reads only one document.
@schemathesis.deserializer("application/x-ndjson", *YAML_MEDIA_TYPES)
def deserialize(ctx, response):
    """Check only that the body is UTF-8, as the OpenAPI document says. Other tests check its contents."""
    return response.content.decode("utf-8")


@schemathesis.hook
def before_call(ctx, case, kwargs):
    """Keep requests short, and prevent the servers from contacting other hosts."""
    body = case.body if isinstance(case.body, dict) else {}
    # Without a colon, an issuer is not a URL, so crypto-kms can never ask it for keys.
    if isinstance(body.get("issuer"), str) and ":" in body["issuer"]:
        case.body = {**body, "issuer": body["issuer"].replace(":", "_")}
    if type(body.get("wait_s")) is int and 0 < body["wait_s"] <= 30:
        case.body = {**case.body, "wait_s": 0}
    # A run that deletes its own token gets only 401 from then on.
    if case.path == "/tokens/{id}" and case.path_parameters.get("id") == os.environ["TOKEN_ID"]:
        case.path_parameters = {"id": "0" * 16}
    # The change stream never ends unless `once` is set.
    if case.path == "/changes" and (case.query or {}).get("once") in (None, [], "false", ["false"], False):
        case.query = {**(case.query or {}), "once": "true"}


@schemathesis.hook
def after_call(ctx, case, response):
    """Record each response so that the test can count them."""
    with open(os.environ["ANSWERS_FILE"], "a", encoding="utf-8") as file:
        print(response.status_code, case.method.upper(), case.path, file=file)
