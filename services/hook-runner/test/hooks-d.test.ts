import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { describe, test } from 'node:test';
import { VETO_HOOK_FOLDERS } from '@colonnade/contracts';
import { tempDir } from '@colonnade/test-support/temp';
import { prepareHookFolders } from '../src/prepare-folders.ts';
import { HOOK_EVENT_NAMES, HOOK_EVENTS } from '../src/run/hook-events.ts';
import { DEFAULT_IGNORED_SUFFIXES, listHooks } from '../src/run/list-hooks.ts';

const root = path.join(import.meta.dirname, '..', 'hooks.d');
const read = (...names: string[]) => readFileSync(path.join(root, ...names), 'utf8');

test('there is exactly one folder per event', () => {
  assert.deepEqual(readdirSync(root).sort(), [...HOOK_EVENT_NAMES].sort());
});

test('runners that start together create each folder once, completely, with no leftovers', async () => {
  await using dir = await tempDir('hooks');
  const hooksDir = path.join(dir.path, 'hooks.d');
  const created = await Promise.all([1, 2, 3].map(() => prepareHookFolders(hooksDir)));
  assert.deepEqual(created.flat().sort(), [...HOOK_EVENT_NAMES].sort());
  assert.deepEqual(readdirSync(hooksDir).sort(), [...HOOK_EVENT_NAMES].sort());
  for (const name of HOOK_EVENT_NAMES) {
    const shipped = readdirSync(path.join(root, name));
    assert.deepEqual(readdirSync(path.join(hooksDir, name)), [...shipped, 'README.md']);
  }
});

/** The expected names are those in Rudder's documentation. */
test("the parameters of node-pre-deletion match Rudder's", () => {
  assert.deepEqual(Object.keys(HOOK_EVENTS['node-pre-deletion'].parameters), [
    'RUDDER_NODE_ID',
    'RUDDER_NODE_HOSTNAME',
    'RUDDER_NODE_POLICY_SERVER_ID',
    'RUDDER_AGENT_TYPE',
    'RUDDER_POLICIES_DIRECTORY_CURRENT',
    'RUDDER_POLICIES_DIRECTORY_NEW',
    'RUDDER_POLICIES_DIRECTORY_ARCHIVE',
    'RUDDER_NODE_ROLES',
  ]);
});

test('default timeouts are 2 s and 20 s for per-minion hooks, and 30 s and 5 min for the rest', () => {
  const quick = HOOK_EVENT_NAMES.filter((name) => HOOK_EVENTS[name].timeouts.killMs !== 300_000);
  assert.deepEqual(quick, ['policy-generation-node-ready', 'policy-generation-node-finished']);
  for (const name of HOOK_EVENT_NAMES) {
    const expected = quick.includes(name)
      ? { warnMs: 2000, killMs: 20_000 }
      : { warnMs: 30_000, killMs: 300_000 };
    assert.deepEqual(HOOK_EVENTS[name].timeouts, expected, name);
  }
});

test('an event allows a veto exactly when its description says so', () => {
  for (const name of HOOK_EVENT_NAMES) {
    const { when, veto } = HOOK_EVENTS[name];
    assert.equal(veto, /an error (?:stops|keeps|prevents)/u.test(when), name);
    assert.equal(veto, VETO_HOOK_FOLDERS.includes(name), name);
  }
});

for (const name of HOOK_EVENT_NAMES) {
  describe(name, () => {
    const { parameters, timeouts } = HOOK_EVENTS[name];

    test('its README lists exactly its parameters, and its timeouts', async () => {
      await using dir = await tempDir('hooks');
      await prepareHookFolders(dir.path);
      const readme = readFileSync(path.join(dir.path, name, 'README.md'), 'utf8');
      for (const [variable, meaning] of Object.entries(parameters)) {
        assert.ok(readme.includes(`| \`${variable}\` | ${meaning} |`), variable);
      }
      assert.equal(readme.match(/^\| `[A-Z_]+` \|/gmu)?.length, Object.keys(parameters).length);
      const expected = timeouts.killMs === 20_000 ? /after 2 s.* after 20 s/u : /after 30 s.* after 300 s/u;
      assert.match(readme, expected);
    });

    test("its example is a disabled, valid script that uses only the event's variables", async () => {
      const { hooks, ignored } = await listHooks(path.join(root, name), {
        ignoredSuffixes: DEFAULT_IGNORED_SUFFIXES,
        stateDir: root,
      });
      assert.deepEqual(
        hooks.filter((hook) => hook.name.includes('example')),
        [],
      );
      assert.ok(ignored.some((entry) => entry.name === '10-example.disabled' && entry.why === 'suffix'));
      const script = read(name, '10-example.disabled');
      execFileSync('bash', ['-n'], { input: script });
      for (const [variable] of script.matchAll(/\b(?:RUDDER|COLONNADE)_[A-Z_]+/gu)) {
        assert.ok(Object.hasOwn(parameters, variable) || variable === 'RUDDER_NODE_IDS', variable);
      }
    });
  });
}
