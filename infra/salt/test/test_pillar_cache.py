"""Clearing Salt's own ``pillar_cache``, whose layout differs between Salt's releases."""

import pathlib

import salt.pillar
from test_layouts import ConfigCase

from colonnade_salt.lib.pillar_cache import clear_cached_pillars


class PillarCache(ConfigCase):
    def test_a_minion_is_cleared_in_every_environment_and_no_other_minion_is(self):
        config = "pillar_cache: True\npillar_roots: {base: [ROOT/tree]}\n"
        self.lay_out({"master": config, "tree/top.sls": "base: {'*': [app]}", "tree/app.sls": "password: old"})
        opts = self.load()
        pathlib.Path(opts["cachedir"], "pillar_cache").mkdir(parents=True)

        def read_passwords():
            requests = (("web-1", None), ("web-1", "base"), ("web-10", None))
            compilers = (salt.pillar.get_pillar(dict(opts), {}, minion, pillarenv=env) for minion, env in requests)
            return [compiler.compile_pillar()["password"] for compiler in compilers]

        self.assertEqual(read_passwords(), ["old"] * 3)
        self.write({"tree/app.sls": "password: new"})
        clear_cached_pillars(opts, ["web-1"])
        self.assertEqual(read_passwords(), ["new", "new", "old"])
