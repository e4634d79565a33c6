"""Configures the ``redis`` package from the options: address, TLS, Sentinel and credentials."""

import functools
import os
import socket
import sys

from colonnade_salt.lib.errors import ColonnadeError, misconfigured
from colonnade_salt.lib.options import parse_address

MAX_SERVERS = 8
PASSWORD_REFUSED = "Redis refused the username and password: check these options"
_CONNECTION_OPTIONS = ("host", "port", "unix_socket", "username", "password", "tls", "sentinel", "master", "budget_ms")
# Have the kernel drop an idle connection eight seconds after its host goes silent. Otherwise, each Salt worker would
# find out only by failing a request, possibly much later, and together they would keep the breaker open.
_KEEPALIVE = {"TCP_KEEPIDLE": 2, "TCP_KEEPINTVL": 2, "TCP_KEEPCNT": 3}

_pools = {}
os.register_at_fork(after_in_child=_pools.clear)


def import_redis():
    """Import the ``redis`` package. Raises ``misconfigured`` if it isn't installed."""
    if "redis" not in sys.modules:
        _add_vendor_folder()
    try:
        import redis
        import redis.backoff
        import redis.retry
        import redis.sentinel
    except ImportError:
        raise misconfigured("the Python package redis is not installed for Salt: run salt-pip install redis") from None
    return redis


def _add_vendor_folder() -> None:
    """The installer's copy of the package comes last, so that it never hides one that Salt has."""
    for root in sys.modules["colonnade_salt"].__path__:
        folder = os.path.join(root, "vendor")
        if folder not in sys.path and os.path.isdir(folder):
            sys.path.append(folder)


def server_key(conf):
    """Return a key that is the same for options that can share a connection. It contains the password."""
    return repr([conf.get(name) for name in _CONNECTION_OPTIONS])


def pool_for(redis, conf):
    """Return this process's connection pool for these options. A changed password or host gets a new pool."""
    key = server_key(conf)
    if key not in _pools:
        if len(_pools) >= MAX_SERVERS:
            _pools.clear()
        _pools[key] = _make_pool(redis, conf)
    return _pools[key]


def _make_pool(redis, conf):
    budget = conf["budget_ms"] / 1000
    common = {
        # Disable the library's retries, which could repeat a request that Redis has already accepted.
        "retry": redis.retry.Retry(redis.backoff.NoBackoff(), 0),
        "socket_connect_timeout": budget,
        # This only frees abandoned connections. connection.py enforces the caller's deadline.
        "socket_timeout": budget + 1,
    }
    if int(redis.__version__.split(".")[0]) >= 5:
        common["protocol"] = 2
    if "sentinel" in conf or "unix_socket" not in conf:
        common["socket_keepalive"] = True
        common["socket_keepalive_options"] = {
            getattr(socket, name): value for name, value in _KEEPALIVE.items() if hasattr(socket, name)
        }
    tls = _tls_arguments(conf["tls"])
    server = {
        **common,
        **tls,
        "username": conf.get("username"),
        "password": conf["password"],
        "client_name": f"colonnade-{conf['master']}",
    }
    if "sentinel" in conf:
        return _make_sentinel_pool(redis, conf, common, server)
    if "unix_socket" in conf:
        # Connecting to a Unix socket doesn't block, and older versions of the library reject this option.
        del server["socket_connect_timeout"]
        return redis.ConnectionPool(
            connection_class=redis.UnixDomainSocketConnection, path=conf["unix_socket"], **server
        )
    plain, secure = redis.Connection, redis.SSLConnection
    return redis.ConnectionPool(
        connection_class=_named_tls(redis, secure, conf["tls"]) if tls else plain,
        host=conf["host"],
        port=conf["port"],
        **server,
    )


def _make_sentinel_pool(redis, conf, common, server):
    options = conf["sentinel"]
    ask = {**common, "username": options.get("username"), "password": options["password"]}
    # An unreachable sentinel must leave time to try the others.
    ask["socket_connect_timeout"] = ask["socket_timeout"] = conf["budget_ms"] / 4000
    if conf["tls"] is not None and options.get("tls", True):
        ask.update(ssl=True, **_tls_arguments(conf["tls"]))
    sentinel = _make_sentinels(redis, [parse_address(host) for host in options["hosts"]], ask)
    managed = redis.sentinel.SentinelManagedConnection
    secure = redis.sentinel.SentinelManagedSSLConnection
    return redis.sentinel.SentinelConnectionPool(
        options["service"],
        sentinel,
        connection_class=_named_tls(redis, secure, conf["tls"]) if conf["tls"] is not None else managed,
        **server,
    )


def _make_sentinels(redis, addresses, arguments):
    """
    Return a client that believes the Sentinel leading a failover only if no other names a primary, because that one
    lists the old primary until every replica follows the new one.
    """
    causes: list[str] = []

    def note_failure(ask):
        try:
            return ask()
        except (redis.ConnectionError, redis.TimeoutError) as error:
            causes.append(str(error).rstrip(".")[:200])
            raise

    class Sentinels(redis.sentinel.Sentinel):
        last_resort = None

        def check_master_state(self, state, service_name):
            is_up = super().check_master_state(state, service_name)
            if is_up and "failover_in_progress" in state["flags"]:
                self.last_resort = state["ip"], state["port"]
                return False
            return is_up

        def discover_master(self, service_name):
            self.last_resort = None
            causes.clear()
            try:
                return super().discover_master(service_name)
            except redis.sentinel.MasterNotFoundError:
                if address := self.last_resort:
                    return address
                raise _no_primary(service_name, addresses, causes) from None

    client = Sentinels(addresses, sentinel_kwargs=arguments)
    for one in client.sentinels:
        one.sentinel_masters = functools.partial(note_failure, one.sentinel_masters)
    return client


def _no_primary(service: str, addresses: list[tuple[str, int]], causes: list[str]) -> ColonnadeError:
    """The library's own message is a dump of its connection pools, and recent versions leave out the causes."""
    asked = ", ".join(f"{host}:{port}" for host, port in addresses)
    why = "; ".join(dict.fromkeys(causes)) or "unless a failover is under way, check Redis and option sentinel.service"
    detail = f"no Sentinel names a working primary for {service} (asked {asked}): {why}"
    return ColonnadeError("redis_unavailable", detail)


def _tls_arguments(tls):
    if tls is None:
        return {}
    return {
        "ssl_cert_reqs": "required",
        # Some versions of the library don't check the hostname by default.
        "ssl_check_hostname": True,
        "ssl_ca_certs": tls.get("ca"),
        "ssl_certfile": tls.get("cert"),
        "ssl_keyfile": tls.get("key"),
    }


def _named_tls(redis, secure, tls):
    """Make the library verify the certificate against ``tls.server_name`` instead of the address it connects to."""
    name = tls.get("server_name")
    if name is None:
        return secure

    class Dialled(redis.Connection):
        def _connect(self):
            sock = super()._connect()
            self.host = name
            return sock

    class NamedTlsConnection(secure, Dialled):
        def _connect(self):
            address = self.host
            try:
                return super()._connect()
            finally:
                self.host = address

    return NamedTlsConnection


def translate(redis, error):
    """
    Convert a client library error to a ``ColonnadeError``. Most messages are dropped, as they may quote arguments.
    """
    if isinstance(error, ColonnadeError):
        return error
    kinds = redis.exceptions
    text = str(error)
    first = text.removeprefix("ERR ").split(" ", 1)[0]
    if isinstance(error, kinds.AuthenticationError) or first in ("WRONGPASS", "NOAUTH"):
        return misconfigured(PASSWORD_REFUSED)
    if isinstance(error, kinds.TimeoutError):
        return ColonnadeError("redis_unavailable", "Redis did not respond in time")
    if isinstance(error, (kinds.ConnectionError, kinds.ReadOnlyError)):
        return ColonnadeError("redis_unavailable", text[:300])
    if not isinstance(error, kinds.ResponseError):
        return error
    if first in ("NO_MERGER", "OVERLOADED"):
        return ColonnadeError(first.lower(), text[:300])
    if "Function not found" in text:
        return ColonnadeError(
            "no_merger", "the bridge's functions are not loaded: start a pillar-merger that uses this Redis"
        )
    if "unknown command" in text:
        return misconfigured("this Redis does not support functions: it must be 7.0 or later")
    if isinstance(error, kinds.NoPermissionError) or "NOPERM" in text or "permissions" in text:
        return misconfigured(
            f"the Redis ACL denies access to this master's bridge; check the username and master options: {text[:200]}"
        )
    return ColonnadeError("redis_unavailable", f"Redis returned the error {first[:40]}: check its log")
