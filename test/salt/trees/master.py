"""A Salt master without daemons: a tree, accepted minions with cached grains, and a real Colonnade."""

import contextlib
import io
import json
import pathlib
import re
import subprocess
import sys

import salt.cache
import salt.config
import salt.pillar

from colonnade_salt.lib.api import call_api
from colonnade_salt.lib.export import move, render, worker
from colonnade_salt.lib.export.stored import list_all, search_all
from colonnade_salt.lib.inventory import facts_of, send_inventory

_EXPORT_OF_RELEASE = """
import sys, salt.config
sys.path.insert(0, sys.argv[1])
from colonnade_salt.lib.export.move import export_estate
opts = salt.config.master_config(sys.argv[2])
report = export_estate(opts, sys.argv[3], keep=None, skip=None, cached=True, workers=1, apply=True, secrets=sys.argv[4])
assert report["summary"].startswith("Imported. All"), report
"""

# Render in this process, because Salt takes longer to start than a small tree takes to render.
render.run_worker = lambda order: (json.loads(json.dumps(one)) for one in worker.work(json.loads(json.dumps(order))))


class Master:
    def __init__(self, settings, files, minions, roots=None, repositories=None, sent=("area",), **config):
        """``roots`` maps environments to folders, and ``repositories`` maps folders to environments."""
        self._settings, self._token = settings, pathlib.Path(settings["token_file"]).read_text().strip()
        inventories = {"inventory_grains": list(sent), "inventory_token_file": settings["token_file"]}
        self._options = {**settings["masters"].pop(), **inventories}
        self.id = self._options["master"]
        self.folder = pathlib.Path(settings["folder"], self.id)
        self.write(files)
        roots = {env: [str(self.folder / "pillars" / folder)] for env, folder in (roots or {"base": ""}).items()}
        if repositories:
            remotes = [
                {f"master file://{self._commit(folder)}": [{"env": env}]} for folder, env in repositories.items()
            ]
            config.update(ext_pillar=[{"git": remotes}, *config.get("ext_pillar", ())], git_pillar_provider="gitpython")
        config.setdefault("module_dirs", [str(self.folder / "pillars")])
        config.update(id="salt_master", interface="127.0.0.1", root_dir=str(self.folder), pillar_roots=roots)
        (self.folder / "master").write_text(json.dumps({**config, "colonnade": self._options}))
        self.opts = salt.config.master_config(str(self.folder / "master"))
        self.accept(minions)

    def accept(self, minions):
        """Accept the keys of these minions, and cache their grains."""
        keys = pathlib.Path(self.opts["pki_dir"], "minions")
        keys.mkdir(parents=True, exist_ok=True)
        for minion, grains in minions.items():
            (keys / minion).write_text("key")
            salt.cache.factory(self.opts).store("grains", minion, with_names(minion, grains))

    def _commit(self, folder):
        git = [
            "git",
            "-C",
            self.folder / "pillars" / folder,
            "-c",
            "user.name=test",
            "-c",
            "user.email=test@example.org",
        ]
        for words in (["init", "-b", "master"], ["add", "."], ["commit", "--no-gpg-sign", "-m", "Add the tree"]):
            subprocess.run([*git, *words], check=True, capture_output=True)
        return self.folder / "pillars" / folder

    def write(self, files):
        for name, text in files.items():
            file = self.folder / "pillars" / name
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_text(text)

    def export(self, **arguments):
        """Run the export and return its report, without the master's prefix on collection IDs."""
        arguments = {"keep": None, "skip": None, "cached": True, "workers": 1, "apply": True, **arguments}
        with contextlib.redirect_stderr(io.StringIO()):
            report = move.export_estate(self.opts, self._settings["token_file"], **arguments)
        return json.loads(json.dumps(report).replace(f"{self.id}.", ""))

    def compare(self, **arguments):
        with contextlib.redirect_stderr(io.StringIO()):
            return move.compare_estate(self.opts, keep=None, skip=None, cached=True, workers=1, **arguments)

    def export_with_release(self, version, secrets=""):
        library = pathlib.Path(self._settings["releases"][version], "infra", "salt")
        words = [library, self.folder / "master", self._settings["token_file"], secrets]
        subprocess.run([sys.executable, "-c", _EXPORT_OF_RELEASE, *words], check=True)

    def call(self, method, route, body=None, **how):
        return call_api(self._options, self._token, method, route, body, **how)

    def run(self, *words: str) -> str:
        """Run the CLI, and return all that it prints."""
        env = {"HOME": str(self.folder), "COLONNADE_URL": self._options["api_url"], "COLONNADE_TOKEN": self._token}
        done = subprocess.run([*self._settings["cli"], *words], env=env, capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stderr
        return done.stdout + done.stderr

    def collections(self) -> list[dict]:
        """Return this master's collections. All masters share one estate, which can fill several pages."""
        found = list_all(self._options, self._token, "/collections")
        return [one for one in found if one["id"].startswith(f"{self.id}.")]

    def minions(self) -> list[dict]:
        return list(list_all(self._options, self._token, f"/masters/{self.id}/minions"))

    def memberships(self, minion: str) -> list[str]:
        return self.call("GET", f"/masters/{self.id}/minions/{minion}")["collections"]

    def state(self) -> tuple:
        """Return the rules, the memberships, and the pillars without the digests of their secrets."""
        pillars = {place: one.get("outline", one.get("value")) for place, one in self.stored().items()}
        pillars = {place: re.sub(r'"!sealed": "\w+"', "", json.dumps(one)) for place, one in pillars.items()}
        rules = {one["id"]: one.get("rule") for one in self.collections()}
        return rules, [(one["collections"], one["rule_collections"]) for one in self.minions()], pillars

    def stored(self):
        """Return this master's pillars that apply to any minion, by scope and name."""
        minions = self.minions()
        joined = {one for minion in minions for one in minion["collections"] + minion.get("rule_collections", [])}
        own = {"scopes": [f"minion_id:{minion['id']};master:{self.id}" for minion in minions]}
        found = [search_all(self._options, self._token, own)]
        for one in joined:
            scopes = [self.call("GET", f"/collections/{one}")["pillarenv"]]
            found.append(search_all(self._options, self._token, {"scopes": scopes}))
        return {(one["tgt_id"].removeprefix(f"{self.id}."), one["name"]): one for some in found for one in some}

    def add(self, minion, grains, collections=()):
        """Register a new minion, and return its pillar from Colonnade."""
        named = {"collections": [f"{self.id}.{one}" for one in collections]}
        self.call("PUT", f"/masters/{self.id}/minions/{minion}", named, headers={"If-None-Match": "*"})
        return self.change(minion, grains)

    def change(self, minion: str, grains: dict) -> dict:
        """Send a minion's grains, and return its pillar from Colonnade."""
        send_inventory(self._options, minion, facts_of(with_names(minion, grains), self._options))
        return self.pillar_of(minion)

    def pillar_of(self, minion):
        return move._bridge(self.opts)({"id": minion, "pillarenv": None})

    def from_files(self, minion, grains, pillarenv=None, emptied=(), saltenv=None):
        """Return the pillar that Salt gives while some files are empty."""
        grains, texts = (
            with_names(minion, grains),
            {one: (self.folder / "pillars" / one).read_text() for one in emptied},
        )
        self.write(dict.fromkeys(texts, ""))
        try:
            return salt.pillar.Pillar(dict(self.opts), grains, minion, saltenv, pillarenv=pillarenv).compile_pillar()
        finally:
            self.write(texts)


def with_names(minion, grains):
    return {**grains, "id": minion, "host": minion.partition(".")[0]}
