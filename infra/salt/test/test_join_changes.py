"""Which values a join would change, as Salt compiles them. test/salt/installer adds a real Colonnade."""

from unittest import mock

from test_layouts import ConfigCase

from colonnade_salt.lib.errors import ColonnadeError
from colonnade_salt.lib.join_changes import worker

FILES = {
    "tree/top.sls": "base: {'*': [site]}",
    "tree/site.sls": """ntp: {servers: [time.corp], burst: 1, nonce: {{ salt['random.rand_int'](1, 10**15) }} }
port: {{ pillar.get('offset', 0) }}
""",
    "modules/pillar/cmdb.py": "def ext_pillar(minion_id, pillar):\n    return {'rack': 4}\n",
}
CONFIG = "pillar_roots: {base: [ROOT/tree]}\nmodule_dirs: [ROOT/modules]\next_pillar: [cmdb: {}]\n"


class JoinChanges(ConfigCase):
    def compare(self, offered, position=0, config="", grains=(("os", "Debian"),), files=()):
        self.lay_out({**FILES, "master": CONFIG + config, **dict(files)})
        order = {"options": {"master": "north", "token": "a.b.c"}, "position": position}
        minion = {"id": "web-1", "grains": dict(grains), "saltenv": None}
        with mock.patch.object(worker._Comparison, "_request", side_effect=[offered]), mock.patch("signal.alarm"):
            return worker._Comparison(self.load(), order, minion).run()

    def test_added_keys_and_equal_values_change_nothing(self):
        offered = {"motd": "hi", "ntp": {"servers": ["time.corp"], "pool": "a"}, "rack": 5}
        self.assertEqual(self.compare(offered), {"changed": []})

    def test_another_value_or_type_is_a_change(self):
        for ntp in ({"servers": ["ntp1.example"]}, {"burst": True}, {"nonce": "fixed"}):
            with self.subTest(ntp):
                self.assertEqual(self.compare({"ntp": ntp}), {"changed": ["ntp"]})

    def test_the_masters_merge_settings_decide(self):
        overwrite = "pillar_source_merging_strategy: overwrite\n"
        self.assertEqual(self.compare({"ntp": {"pool": "a"}}, config=overwrite), {"changed": ["ntp"]})
        # The files win here, but one of them reads Colonnade's value.
        result = self.compare({"ntp": {"burst": 2}, "rack": 5, "offset": 1}, 1, "ext_pillar_first: True\n")
        self.assertEqual(result, {"changed": ["port", "rack"]})

    def test_what_cannot_be_compared_does_not_pass(self):
        self.assertIn("has not cached its grains", self.compare({"motd": "hi"}, grains=())["error"])
        self.assertEqual(self.compare({}, grains=()), {})
        self.assertIn("UNKNOWN_MINION", self.compare(ColonnadeError("unknown_minion"))["error"])

    def test_a_file_that_fails_to_render_could_set_whatever_colonnade_offers(self):
        files = {"tree/top.sls": "base: {'*': [site, db]}", "tree/db.sls": "db: {{ pillar['offset'] }}"}
        result = self.compare({"db": 1, "ntp": {"burst": 2}}, files=files)
        self.assertEqual(result["changed"], ["ntp"])
        self.assertIn("cannot compile its whole pillar", result["error"])
        self.assertEqual(self.compare({}, files=files), {})
        self.assertEqual(self.compare({"offset": 0}, config="ext_pillar_first: True\n", files=files), {"changed": []})
        only_db = {**files, "tree/top.sls": "base: {'*': [db]}"}
        for offered in ({"db": 1}, ColonnadeError("unknown_minion")):
            self.assertIn("error", self.compare(offered, config="exclude_ext_pillar: [cmdb]\n", files=only_db))
