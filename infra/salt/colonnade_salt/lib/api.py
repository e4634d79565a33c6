"""An HTTP client for pillar-api that needs only the standard library."""

import http.client
import json
import ssl
import urllib.error
import urllib.parse
import urllib.request

from colonnade_salt.lib.files import unreadable

MAX_ANSWER_BYTES = 64 * 1024 * 1024
MAX_DETAIL_CHARACTERS = 4096


class ApiError(Exception):
    """A failed call. The message never contains a token. ``problem`` is pillar-api's error document, if any."""

    def __init__(self, text, status=None, problem=None):
        super().__init__(text)
        self.status = status
        self.problem = problem or {}
        self.code = self.problem.get("code")

    def with_detail(self) -> str:
        """Return the message and pillar-api's own explanation, which never quotes a value, on one line."""
        detail = self.problem.get("detail")
        if not isinstance(detail, str):
            return str(self)
        return f"{self}: " + "".join(one if one.isprintable() else " " for one in detail[:MAX_DETAIL_CHARACTERS])


class _NoRedirect(urllib.request.HTTPRedirectHandler):
    """Refuses redirects, which would send the token to another address."""

    def redirect_request(self, *args, **kwargs):
        return None


def call_api(options, token, method, route, body=None, *, query=None, headers=None, timeout_s=10):
    """
    Call pillar-api at ``api_url`` and return the parsed JSON response, or None if the response is empty.

    ``body`` is encoded as JSON unless it is already bytes. Raises :class:`ApiError`.
    """
    opener = _opener(options)
    request = urllib.request.Request(
        options["api_url"].rstrip("/") + route + (f"?{urllib.parse.urlencode(query)}" if query else ""),
        data=body if body is None or isinstance(body, bytes) else json.dumps(body).encode(),
        method=method,
        headers={
            "Authorization": f"Bearer {token}",
            "Accept": "application/json",
            **({} if body is None else {"Content-Type": "application/json"}),
            **(headers or {}),
        },
    )
    try:
        with opener.open(request, timeout=timeout_s) as response:
            return json.loads(response.read(MAX_ANSWER_BYTES) or "null")
    except urllib.error.HTTPError as error:
        problem = _problem_of(error)
        code = f" ({problem['code']})" if problem else ""
        raise ApiError(f"pillar-api answered {error.code}{code} to {route}", error.code, problem) from None
    except (OSError, ValueError, http.client.HTTPException) as error:
        reason = getattr(error, "reason", error)
        cause = getattr(reason, "verify_message", None) or type(reason).__name__
        raise ApiError(f"pillar-api did not respond with JSON ({cause}): check api_url and api_ca") from None


def _opener(options):
    if not isinstance(options.get("api_url"), str):
        raise ApiError("COLONNADE_MISCONFIGURED: option api_url is missing")
    base = urllib.parse.urlsplit(options["api_url"])
    local = base.hostname in ("127.0.0.1", "::1", "localhost")
    if base.scheme != "https" and not (base.scheme == "http" and (local or options.get("api_insecure_http") is True)):
        raise ApiError("COLONNADE_MISCONFIGURED: option api_url must be https to keep the token secret")
    if base.scheme == "https":
        try:
            context = ssl.create_default_context(cafile=options.get("api_ca"))
        except ssl.SSLError:
            raise ApiError(f"COLONNADE_MISCONFIGURED: api_ca has no PEM certificate: {options['api_ca']}") from None
        except OSError as error:
            raise ApiError(f"COLONNADE_MISCONFIGURED: {unreadable('api_ca', options['api_ca'], error)}") from None
    else:
        # Without a context, Python 3.12 and later load the system's certificates, which takes longer than the call.
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    handlers = urllib.request.ProxyHandler({}), _NoRedirect(), urllib.request.HTTPSHandler(context=context)
    return urllib.request.build_opener(*handlers)


def _problem_of(error):
    try:
        problem = json.loads(error.read(MAX_ANSWER_BYTES))
        return problem if isinstance(problem["code"], str) else {}
    except (OSError, ValueError, KeyError, TypeError, http.client.HTTPException):
        return {}
