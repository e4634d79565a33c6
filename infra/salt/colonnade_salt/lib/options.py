"""Reads and validates the options in the master's configuration and the files that they refer to."""

import json
import logging
import os
import re
import time

from colonnade_salt.lib.errors import misconfigured
from colonnade_salt.lib.files import read_private_file, require_readable, unreadable

log = logging.getLogger(__name__)

MARKER = "colonnade"
_MASTER = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,127}\Z")
_BRIDGE_KEY = re.compile(r"[A-Za-z0-9+/]{43}=\Z")
_TOKEN = re.compile(r"[A-Za-z0-9._~+/=-]{1,8192}\Z")


def is_text(value):
    return isinstance(value, str) and value != ""


def _integer(low, high):
    return lambda value: type(value) is int and low <= value <= high


def _flag(value):
    return isinstance(value, bool)


_TLS_OPTIONS = {"ca": is_text, "cert": is_text, "key": is_text, "server_name": is_text}
_BREAKER_OPTIONS = {"failures": _integer(1, 1000), "cooldown_ms": _integer(100, 600_000)}
_SENTINEL_OPTIONS = {
    "hosts": lambda value: isinstance(value, list) and value and all(parse_address(host) for host in value),
    "service": is_text,
    "username": is_text,
    "password": is_text,
    "password_file": is_text,
    "tls": _flag,
}
_OPTIONS = {
    "master": lambda value: isinstance(value, str) and _MASTER.match(value),
    "host": is_text,
    "port": _integer(1, 65535),
    "unix_socket": is_text,
    "username": is_text,
    "password": is_text,
    "password_file": is_text,
    "token": is_text,
    "token_file": is_text,
    "identity_file": is_text,
    # Only the identity engine reads this.
    "enrol_token_file": is_text,
    "bridge_key": lambda value: isinstance(value, str) and _BRIDGE_KEY.match(value),
    "pillarenv": is_text,
    "report_name": is_text,
    "budget_ms": _integer(200, 10_000),
    "max_queue": _integer(1, 1_000_000),
    "allow_pillar_cache": _flag,
    "allow_minion_data_cache": _flag,
    "tls": lambda value: _flag(value) or isinstance(value, dict),
    "sentinel": lambda value: isinstance(value, dict),
    "breaker": lambda value: isinstance(value, dict),
    # For pillar-api.
    "api_url": is_text,
    "api_token_file": is_text,
    "inventory_token_file": is_text,
    "inventory_grains": lambda value: isinstance(value, list) and all(map(is_text, value)),
    "api_ca": is_text,
    "api_insecure_http": _flag,
}
_DEFAULTS = {"host": "127.0.0.1", "port": 6379, "pillarenv": "auto", "budget_ms": 2000, "max_queue": 1000}


def given_options(opts):
    """Return the unvalidated options. The ext_pillar entry overrides the top-level ``colonnade`` setting."""
    options = dict(opts.get("colonnade") or {})
    for entry in opts.get("ext_pillar") or []:
        if isinstance(entry, dict) and isinstance(entry.get("colonnade"), dict):
            options.update(entry["colonnade"])
    return options


def required_options(opts, *names):
    """Like ``given_options``, but raises ``misconfigured`` if an option is invalid or one of ``names`` is missing."""
    options = given_options(opts)
    _check(options, _OPTIONS)
    for name in names:
        if not is_text(options.get(name)):
            raise misconfigured(f"option {name} is missing")
    return options


def master_token(options):
    """Return the master's identity if it is valid, or else its token. Raises ``misconfigured`` if it has neither."""
    token = _identity(options) or read_secret(options, "token")
    if not token or not _TOKEN.match(token):
        what = "token_file (or token)" if "identity_file" not in options else "identity_file or token_file"
        raise misconfigured(f"option {what} must provide the master's token")
    return token


def parse_address(text):
    """Split ``host:port`` into a pair, or return None if it is invalid. An IPv6 address goes in brackets."""
    host, _, port = text.rpartition(":") if isinstance(text, str) else ("", "", "")
    if not host or not port.isdigit() or not 0 < int(port) < 65536:
        return None
    return host.strip("[]"), int(port)


def _check(options, known, prefix=""):
    for name, value in options.items():
        if name not in known:
            raise misconfigured(f"unknown option {prefix}{name}")
        if not known[name](value):
            raise misconfigured(f"option {prefix}{name} has an invalid value")


def read_options(opts, args, kwargs):
    """Validate this entry's options, merged over the ``colonnade`` setting, and read secrets from their files."""
    if any(arg is not None for arg in args):
        raise misconfigured("ext_pillar's colonnade entry must be a mapping of options")
    shared = opts.get("colonnade") or {}
    if not isinstance(shared, dict):
        raise misconfigured("the master's option colonnade must be a mapping")
    given = {**shared, **kwargs}
    _check(given, _OPTIONS)
    _refuse_exposure(opts, given)
    conf = {**_DEFAULTS, **given}
    if "master" not in conf:
        raise misconfigured("option master (the logical master's id) is missing")
    conf["password"] = read_secret(given, "password")
    conf["token"] = master_token(given)
    conf["tls"] = _tls_options(given.get("tls"))
    conf["breaker"] = {"failures": 5, "cooldown_ms": 3000, **given.get("breaker", {})}
    _check(conf["breaker"], _BREAKER_OPTIONS, "breaker.")
    if "sentinel" in given:
        conf["sentinel"] = _sentinel_options(given["sentinel"])
    return conf


def _refuse_exposure(opts, given):
    """Reject master settings that would write secrets to disk or expose them to every minion."""
    if opts.get("pillar_cache") and not given.get("allow_pillar_cache"):
        raise misconfigured(
            "pillar_cache: True writes decrypted pillars to disk; set allow_pillar_cache to accept the risk"
        )
    if MARKER in (opts.get("on_demand_ext_pillar") or ()):
        raise misconfigured("on_demand_ext_pillar must not include colonnade, or minions could set its options")
    if opts.get("pillar_opts") and ("password" in given or "token" in given):
        raise misconfigured("pillar_opts: True shows minions the master's options; use password_file and token_file")


def _tls_options(tls):
    if not tls:
        return None
    tls = {} if tls is True else tls
    _check(tls, _TLS_OPTIONS, "tls.")
    for name in ("ca", "cert", "key"):
        if name in tls:
            require_readable(tls[name], f"the file in option tls.{name}")
    if "key" in tls and "cert" not in tls:
        raise misconfigured("option tls.key needs tls.cert")
    return tls


def _sentinel_options(sentinel):
    _check(sentinel, _SENTINEL_OPTIONS, "sentinel.")
    for name in ("hosts", "service"):
        if name not in sentinel:
            raise misconfigured(f"option sentinel.{name} is missing")
    return {**sentinel, "password": read_secret(sentinel, "password", "sentinel.")}


def _identity(options):
    """Return the token that the ``colonnade_identity`` engine maintains, or None if it is unavailable or expired."""
    path = options.get("identity_file")
    if path is None:
        return None
    try:
        os.stat(path)
    except FileNotFoundError:
        log.warning("Colonnade: there is no identity yet, because identity_file does not exist: %s", path)
        return None
    except OSError as error:
        why = unreadable("identity_file", path, error)
        if "token" not in options and "token_file" not in options:
            raise misconfigured(why) from None
        log.warning("Colonnade: using the master's token, because %s", why)
        return None
    try:
        found = json.loads(read_secret(options, "identity"))
        if _identity_lives(found):
            return found["token"]
    except (ValueError, KeyError, TypeError, AttributeError):
        raise misconfigured("identity_file was not written by the colonnade_identity engine") from None
    log.warning("Colonnade: the identity in identity_file has expired")
    return None


def _identity_lives(found):
    """Check the token's age against the time since boot, or against the wall clock if the host has rebooted."""
    try:
        with open("/proc/sys/kernel/random/boot_id", encoding="ascii") as file:
            boot_id = file.read().strip()
    except OSError:
        boot_id = None
    if boot_id is not None and found.get("boot_id") == boot_id:
        return time.clock_gettime(time.CLOCK_BOOTTIME) - found["received_boot"] < found["life"]
    return found["expires_at"] > time.time()


def read_secret(options, name, prefix=""):
    """Return the option's value, or the first line of the file in ``<name>_file``, which must be private."""
    file_name = f"{name}_file"
    if file_name not in options:
        return options.get(name)
    if name in options:
        raise misconfigured(f"options {prefix}{name} and {prefix}{file_name} cannot both be set")
    return read_private_file(options[file_name], f"{prefix}{file_name}")
