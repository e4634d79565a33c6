"""Shared fixtures for the ext_pillar tests: a real Redis server, and the module loaded the way Salt loads it."""

import hashlib
import importlib.machinery
import logging
import os
import random
import pathlib
import shutil
import socket
import subprocess
import sys
import tempfile
import time
import types
import unittest

import redis
from colonnade_salt.lib import breaker, connection, redis_client

MODULE = pathlib.Path(__file__).parent.parent / "colonnade_salt" / "pillar" / "colonnade.py"
# unit.long.test.ts builds this file as `npm pack` does.
PACKED_MODULE = pathlib.Path(os.environ.get("COLONNADE_PACKED_PILLAR", ""))
MASTER = "m1"
PASSWORD = "pw-of-the-master-7d1f"
TOKEN = "eyJhbGciOiJFZERTQSJ9.token-of-the-master.c2lnbmF0dXJl"
REDIS_SERVER = os.environ.get("COLONNADE_REDIS_SERVER") or shutil.which("redis-server")


def acl_rules(master, password):
    """Return a master's Redis ACL rules, matching `masterAclRules` in the contracts package."""
    digest = hashlib.sha256(password.encode()).hexdigest()
    commands = "fcall xadd xlen exists time ping hello auth client|setname"
    return [
        *("reset", "on", f"#{digest}", "resetchannels", "-@all"),
        *(f"+{command}" for command in commands.split()),
        f"~colonnade:bridge:req:{master}",
        f"(+blpop +lpop ~colonnade:bridge:rep:{master}:*)",
        f"(+xread +xrevrange %R~colonnade:bridge:refresh:{master})",
        "%R~colonnade:bridge:alive",
    ]


_reserved = []


def free_port():
    """Reserve a port until the process exits by binding the same UDP port, as packages/embedded does."""
    while True:
        port = random.SystemRandom().randrange(28_100, 30_000)
        reservation = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        try:
            reservation.bind(("127.0.0.1", port))
            socket.create_server(("127.0.0.1", port)).close()
        except OSError:
            reservation.close()
            continue
        _reserved.append(reservation)
        return port


def wait_for(condition, what, limit_s=10):
    deadline = time.monotonic() + limit_s
    while not condition():
        if time.monotonic() > deadline:
            raise AssertionError(f"waited {limit_s} s for {what}")
        time.sleep(0.01)


class RedisServer:
    """A redis-server on a free loopback port, with the master's user and no persistence."""

    def __init__(self, folder, *extra, port=None):
        self.port = port or free_port()
        self._folder = folder
        self._extra = extra
        self._process = None

    def start(self):
        arguments = ["--bind", "127.0.0.1", "--save", "", "--appendonly", "no", "--dir", self._folder]
        self._process = subprocess.Popen(
            [REDIS_SERVER, "--port", str(self.port), *arguments, *self._extra],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
        )
        try:
            wait_for(self._answers, "redis-server to answer")
            self.set_user(MASTER, PASSWORD)
        except BaseException:
            self.stop()
            raise
        return self

    def _answers(self):
        if self._process.poll() is not None:
            raise AssertionError("redis-server ended")
        try:
            with self.admin() as client:
                return client.ping()
        except redis.exceptions.ConnectionError:
            return False

    def set_user(self, master, password):
        with self.admin() as client:
            client.execute_command("ACL", "SETUSER", f"master-{master}", *acl_rules(master, password))

    def admin(self):
        return redis.Redis(port=self.port, decode_responses=True)

    def connection(self):
        return {"host": "127.0.0.1", "port": self.port}

    def stop(self):
        if self._process is not None:
            self._process.terminate()
            self._process.wait(10)
            self._process = None


def load_module(name="salt.loaded.ext.pillar.colonnade"):
    """Load the module as Salt does for every compile, by rerunning its code in the same module object."""
    module = sys.modules.setdefault(name, types.ModuleType(name))
    loader = importlib.machinery.SourceFileLoader(name, str(MODULE))
    module.__file__ = str(MODULE)
    exec(loader.get_code(name), module.__dict__)  # as load_module does for a loaded module
    return module


class LogRecorder(logging.Handler):
    def __init__(self):
        super().__init__()
        self.lines = []

    def emit(self, record):
        self.lines.append(record.getMessage())


class ModuleCase(unittest.TestCase):
    """Starts one Redis per class. Each test gets fresh state and a cachedir, and its log is checked for secrets."""

    @classmethod
    def setUpClass(cls):
        cls.folder = tempfile.mkdtemp(prefix="colonnade-salt-")
        cls.addClassCleanup(shutil.rmtree, cls.folder, ignore_errors=True)
        cls.redis = RedisServer(cls.folder).start()
        cls.addClassCleanup(cls.redis.stop)

    def setUp(self):
        self.cachedir = tempfile.mkdtemp(dir=self.folder)
        for kept in (breaker._in_memory, connection._idle, redis_client._pools):
            kept.clear()
        with self.redis.admin() as client:
            client.flushall()
            client.execute_command("FUNCTION", "FLUSH")
        self.log = LogRecorder()
        logger = logging.getLogger("colonnade_salt")
        logger.setLevel(logging.DEBUG)
        logger.propagate = False
        logger.addHandler(self.log)
        self.addCleanup(logger.removeHandler, self.log)
        self.addCleanup(self._check_log)

    def _check_log(self):
        for line in self.log.lines:
            self.assertNotIn(PASSWORD, line)
            self.assertNotIn(TOKEN, line)

    def options(self, **changes):
        options = {
            "master": MASTER,
            "port": self.redis.port,
            "username": f"master-{MASTER}",
            "password": PASSWORD,
            "token": TOKEN,
            # Use the maximum, so that a busy machine doesn't cause timeouts.
            "budget_ms": 10_000,
            **changes,
        }
        return {name: value for name, value in options.items() if value is not None}

    def compile(self, minion="web-1", opts=None, **changes):
        """Do what Salt does: reload the module, inject `__opts__`, and pass the entry's options as arguments."""
        module = load_module()
        module.__opts__ = {"id": minion, "cachedir": self.cachedir, "pillarenv": None, **(opts or {})}
        return module.ext_pillar(minion, {}, **self.options(**changes))

    def refuse(self, code, *args, **changes):
        """Assert that the compile fails with this code and reveals nothing else to the minion."""
        with self.assertRaises(Exception) as caught:
            self.compile(*args, **changes)
        self.assertEqual(str(caught.exception), code)
        self.assertEqual(type(caught.exception).__name__, "ColonnadeError")
        self.assertTrue(caught.exception.__suppress_context__)
        self.assertIsNone(caught.exception.__cause__)

    def logged(self):
        return "\n".join(self.log.lines)
