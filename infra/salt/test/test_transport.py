"""TLS, a Unix socket and Sentinel, on real servers."""

import http.server
import pathlib
import shutil
import ssl
import subprocess
import tempfile
import threading
import unittest
from unittest import mock

import redis
from colonnade_salt.lib.api import ApiError, call_api
from fake_merger import FakeMerger
from support import MASTER, REDIS_SERVER, ModuleCase, RedisServer, free_port, wait_for


def make_certificates(folder):
    """Create a CA and a server certificate that is valid only for `redis.example`."""

    def openssl(*arguments):
        subprocess.run(["openssl", *arguments], cwd=folder, check=True, capture_output=True)

    new_key = ("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes")
    # Python 3.13 and later reject a CA that doesn't state its key usage.
    authority = ("-subj", "/CN=test ca", "-addext", "keyUsage=critical,keyCertSign")
    openssl("req", "-x509", *new_key, "-keyout", "ca.key", "-out", "ca.pem", "-days", "2", *authority)
    openssl("req", *new_key, "-keyout", "server.key", "-out", "server.csr", "-subj", "/CN=redis.example")
    pathlib.Path(folder, "san.cnf").write_text("subjectAltName=DNS:redis.example\n")
    openssl(
        *("x509", "-req", "-in", "server.csr", "-CA", "ca.pem", "-CAkey", "ca.key", "-CAcreateserial"),
        *("-out", "server.pem", "-days", "2", "-extfile", "san.cnf"),
    )


class Transport(ModuleCase):
    def serve(self, server):
        self.addCleanup(server.stop)
        return self.answer_on(server.start())

    def answer_on(self, server):
        merger = FakeMerger(server.connection(), MASTER, lambda request, entry: {"role": "web"})
        self.addCleanup(merger.__exit__)
        merger.__enter__()
        return server

    def file(self, name):
        return str(pathlib.Path(self.folder, name))

    @unittest.skipUnless(shutil.which("openssl"), "no openssl")
    def test_tls_checks_the_certificate_and_its_name(self):
        make_certificates(self.folder)
        tls_port = free_port()
        files = ("server.pem", "server.key", "ca.pem")
        names = ("--tls-cert-file", "--tls-key-file", "--tls-ca-cert-file")
        arguments = [part for pair in zip(names, map(self.file, files), strict=True) for part in pair]
        server = RedisServer(self.folder, "--tls-port", str(tls_port), "--tls-auth-clients", "optional", *arguments)
        self.serve(server)
        named = {"ca": self.file("ca.pem"), "server_name": "redis.example"}
        self.assertEqual(self.compile(port=tls_port, tls=named)["role"], "web")
        with server.admin() as client:
            client.config_set("tls-auth-clients", "yes")
        with_key = {**named, "cert": self.file("server.pem"), "key": self.file("server.key")}
        self.assertEqual(self.compile(port=tls_port, tls=with_key)["role"], "web")
        with server.admin() as client:
            client.config_set("tls-auth-clients", "optional")
        for wrong in ({"ca": named["ca"]}, {**named, "server_name": "other.example"}, {"server_name": "redis.example"}):
            with self.subTest(wrong):
                self.refuse("COLONNADE_REDIS_UNAVAILABLE", port=tls_port, tls=wrong)
        self.refuse("COLONNADE_REDIS_UNAVAILABLE", port=tls_port)

    @unittest.skipUnless(shutil.which("openssl"), "no openssl")
    def test_a_call_to_pillar_api_says_why_its_certificate_was_refused(self):
        make_certificates(self.folder)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.file("server.pem"), self.file("server.key"))
        with http.server.HTTPServer(("127.0.0.1", 0), http.server.BaseHTTPRequestHandler) as server:
            server.socket = context.wrap_socket(server.socket, server_side=True)
            threading.Thread(target=server.handle_request, daemon=True).start()
            options = {"api_url": f"https://127.0.0.1:{server.server_port}", "api_ca": self.file("ca.pem")}
            with self.assertRaisesRegex(ApiError, "IP address mismatch"):
                call_api(options, "token", "GET", "/health")

    def test_a_call_over_plain_http_loads_no_certificates(self):
        with mock.patch.object(ssl.SSLContext, "load_default_certs") as load:
            with self.assertRaisesRegex(ApiError, "ConnectionRefusedError"):
                call_api({"api_url": f"http://127.0.0.1:{free_port()}"}, "token", "GET", "/health")
        load.assert_not_called()

    def test_a_unix_socket(self):
        path = self.file("redis.sock")
        self.serve(RedisServer(self.folder, "--unixsocket", path))
        self.assertEqual(self.compile(port=None, unix_socket=path)["role"], "web")
        self.refuse("COLONNADE_REDIS_UNAVAILABLE", port=None, unix_socket=self.file("none.sock"))

    def start_sentinel(self, primary):
        port = free_port()
        config = pathlib.Path(self.folder, f"sentinel-{port}.conf")
        config.write_text(
            f"port {port}\nbind 127.0.0.1\nsentinel monitor bridge 127.0.0.1 {primary.port} 1\ndir {self.folder}\n"
        )
        quiet = {"stdin": subprocess.DEVNULL, "stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
        process = subprocess.Popen([REDIS_SERVER, str(config), "--sentinel"], **quiet)
        self.addCleanup(process.wait, 10)
        self.addCleanup(process.terminate)
        wait_for(lambda: _ask_sentinel(port, "GET-MASTER-ADDR-BY-NAME"), "the sentinel")
        return port

    def test_sentinel_names_the_master_of_the_moment(self):
        sentinel = self.start_sentinel(self.serve(RedisServer(self.folder)))
        dead = free_port()
        hosts = [f"127.0.0.1:{dead}", f"127.0.0.1:{sentinel}"]
        changes = {"port": None, "sentinel": {"hosts": hosts, "service": "bridge"}}
        self.assertEqual(self.compile(**changes)["role"], "web")
        self.refuse("COLONNADE_REDIS_UNAVAILABLE", port=None, sentinel={"hosts": hosts, "service": "other"})

    def test_unreachable_sentinels_are_named_in_plain_words(self):
        address = f"127.0.0.1:{free_port()}"
        self.refuse("COLONNADE_REDIS_UNAVAILABLE", port=None, sentinel={"hosts": [address], "service": "bridge"})
        self.assertIn(f"no Sentinel names a working primary for bridge (asked {address})", self.logged())
        self.assertIn("Connection refused", self.logged())
        self.assertNotIn("<", self.logged())

    def start_redis(self, *arguments):
        server = RedisServer(tempfile.mkdtemp(dir=self.folder), "--repl-diskless-sync-delay", "0", *arguments)
        self.addCleanup(server.stop)
        return server.start()

    def start_replica(self, primary, *arguments, obeys=True):
        replica = self.start_redis("--replicaof", "127.0.0.1", str(primary.port), *arguments)
        with replica.admin() as client:
            if not obeys:
                client.execute_command("ACL", "SETUSER", "default", "-slaveof", "-replicaof")
            wait_for(lambda: client.execute_command("ROLE")[3] == "connected", "the replica", 60)
        return replica

    def test_a_failover_behind_one_address_fails_no_request(self):
        sockets = [self.file("old.sock"), self.file("new.sock")]
        old, new = (self.start_redis("--unixsocket", path) for path in sockets)
        address = pathlib.Path(self.file("primary.sock"))
        address.symlink_to(sockets[0])
        with FakeMerger(old.connection(), MASTER, lambda request, entry: {"role": "old"}):
            self.assertEqual(self.compile(port=None, unix_socket=str(address))["role"], "old")
        self.answer_on(new)
        with old.admin() as client:
            client.execute_command("REPLICAOF", "127.0.0.1", new.port)
        address.unlink()
        address.symlink_to(sockets[1])
        self.assertEqual(self.compile(port=None, unix_socket=str(address))["role"], "web")

    def test_a_lone_sentinel_is_believed_during_its_failover(self):
        primary = self.answer_on(self.start_redis())
        # The failover lasts until it times out, because the only replica refuses its promotion.
        self.start_replica(primary, obeys=False)
        sentinel = self.start_sentinel(primary)
        wait_for(lambda: _ask_sentinel(sentinel, "FAILOVER"), "a failover", 60)
        hosts = [f"127.0.0.1:{sentinel}"]
        self.assertEqual(self.compile(port=None, sentinel={"hosts": hosts, "service": "bridge"})["role"], "web")

    def test_the_sentinel_that_leads_a_failover_is_passed_over(self):
        old = self.start_redis()
        new = self.start_replica(old)
        # The leader waits for every replica to follow the new primary, which this one never will.
        self.start_replica(old, "--replica-priority", "0", obeys=False)
        leader, other = self.start_sentinel(old), self.start_sentinel(old)
        wait_for(lambda: _ask_sentinel(leader, "FAILOVER"), "a failover", 60)
        wait_for(lambda: int(_ask_sentinel(other, "GET-MASTER-ADDR-BY-NAME")[1]) == new.port, "the promotion", 60)
        old.stop()
        self.answer_on(new)
        hosts = [f"127.0.0.1:{leader}", f"127.0.0.1:{other}"]
        self.assertEqual(self.compile(port=None, sentinel={"hosts": hosts, "service": "bridge"})["role"], "web")


def _ask_sentinel(port, command):
    try:
        with redis.Redis(port=port) as client:
            return client.execute_command("SENTINEL", command, "bridge")
    except redis.exceptions.RedisError:
        return None


if __name__ == "__main__":
    unittest.main()
