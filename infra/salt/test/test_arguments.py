"""The check of a runner's arguments."""

import inspect
import sys
import unittest
from unittest import mock

from colonnade_salt.lib.arguments import checking_arguments


def explain(minion, key=None):
    return minion, key


def loaded_by(program):
    with mock.patch.object(sys, "argv", [f"/usr/bin/{program}"]):
        return checking_arguments(lambda problem: {"error": problem})(explain)


class Arguments(unittest.TestCase):
    def test_salt_run_passes_every_keyword_on_to_the_check(self):
        runner = loaded_by("salt-run")
        self.assertIsNotNone(inspect.getfullargspec(runner).varkw)
        self.assertEqual(runner("web1", kye="motd"), {"error": "unknown argument kye: did you mean key?"})

    def test_the_details_of_a_job_are_not_arguments(self):
        self.assertEqual(loaded_by("salt-run")("web1", key="motd", __pub_user="root"), ("web1", "motd"))

    def test_salt_api_still_drops_the_fields_that_a_runner_does_not_name(self):
        self.assertEqual(inspect.signature(loaded_by("salt-api")), inspect.signature(explain))
