"""Runs the named test modules and prints one JSON line per test: ``{"name", "outcome", "detail"}``."""

import json
import pathlib
import sys
import unittest


class LineResult(unittest.TestResult):
    def stopTest(self, test):
        super().stopTest(test)
        faults = [text for case, text in [*self.failures, *self.errors] if self._belongs(case, test)]
        skips = [reason for case, reason in self.skipped if self._belongs(case, test)]
        outcome = "failed" if faults else "skipped" if skips else "passed"
        self._report(test, outcome, "\n".join(faults or skips))

    def addError(self, test, err):
        super().addError(test, err)
        if not isinstance(test, unittest.TestCase):
            # An error in class or module setup doesn't belong to any test.
            self._report(test, "failed", self.errors[-1][1])

    def _belongs(self, case, test):
        return case is test or getattr(case, "test_case", None) is test

    def _report(self, test, outcome, detail):
        print(json.dumps({"name": str(test.id()), "outcome": outcome, "detail": detail}), flush=True)


sys.path[:0] = map(str, list(pathlib.Path(__file__).resolve().parents)[:2])
unittest.defaultTestLoader.loadTestsFromNames(sys.argv[1:]).run(LineResult())
