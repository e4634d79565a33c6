"""Calls GET /identity through Authlib's client-credentials flow, and prints what each call shows."""

import json
import os

from authlib.integrations.requests_client import OAuth2Session, OAuthError

for method in ("client_secret_basic", "client_secret_post"):
    options = {
        "token_endpoint": os.environ["TOKEN_URL"],
        "token_endpoint_auth_method": method,
        "grant_type": "client_credentials",
    }
    # With a margin longer than a token's life, the client finds each token expired at once.
    session = OAuth2Session(os.environ["SERVICE"], os.environ["KEY"], leeway=16 * 60, **options)
    session.fetch_token()
    for _ in range(2):
        print(session.get(os.environ["COLONNADE_URL"] + "/identity").text)
    try:
        OAuth2Session(os.environ["SERVICE"], os.environ["KEY"] + "0", **options).fetch_token()
    except OAuthError as error:
        print(json.dumps({"error": error.error}))
