// tls-rotator's journal stays on a node, so this version may have to finish what a release began. Each version's own rules
// and parser work on a simulated node.
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { installRelease, LAST_RELEASE, RELEASES } from '@colonnade/test-support/releases';
import { REPO_ROOT } from '@colonnade/test-support/repo-root';
import { soakTest } from '@colonnade/test-support/soak-test';
import { ModelNode } from '@colonnade/test-support/tls-rotator/model-node';
import type * as Facts from '../../services/tls-rotator/src/rules/node-facts.ts';
import type * as Machine from '../../services/tls-rotator/src/rules/node-state-machine.ts';

const FIRST: Machine.NodePlan = {
  attempt: 'first',
  target: 'new',
  keyTarget: undefined,
  minWaitMs: 20_000,
  goneTimeoutMs: 120_000,
  readyTimeoutMs: 300_000,
};
const RETRY: Machine.NodePlan = { ...FIRST, attempt: 'second', stoppedAttempt: 'first' };

/** Lets the version in `root` work until it takes the action `lastAction`. @returns its actions */
async function runUntilAction(
  root: string,
  node: ModelNode,
  plan: Machine.NodePlan,
  lastAction: string,
): Promise<string[]> {
  const rules = path.join(root, 'services/tls-rotator/src/rules');
  const machine = path.join(rules, 'node-state-machine.ts');
  // Both were renamed in 0.7.
  const chooseNextAction: typeof Machine.chooseNextAction = existsSync(machine)
    ? (await import(machine)).chooseNextAction
    : (await import(path.join(rules, 'node-machine.ts'))).nextAction;
  const { parseJournal }: typeof Facts = await import(path.join(rules, 'node-facts.ts'));
  const actions: string[] = [];
  while (actions.at(-1) !== lastAction) {
    assert.ok(actions.length < 2000, `"${lastAction}" never came, only ${[...new Set(actions)]}`);
    const text = JSON.stringify(node.journal?.value);
    const journal = node.journal && parseJournal(text);
    assert.deepEqual(journal, text && JSON.parse(text));
    const action = chooseNextAction({ ...node.facts(), journal }, plan, node.probe());
    node.apply(action);
    actions.push(action.do);
  }
  return actions;
}

async function handOver(commit: string): Promise<void> {
  const writer = await installRelease(commit);
  const node = new ModelNode();
  node.faults.add('every start crashes');
  await runUntilAction(writer, node, FIRST, 'fail');
  node.faults.clear();
  await runUntilAction(writer, node, RETRY, 'resume');
  assert.partialDeepStrictEqual(node.journal?.value, { phase: 'back', attempt: 'first', resumed: 'second' });

  assert.ok(
    !(await runUntilAction(REPO_ROOT, node, RETRY, 'finish')).includes('resume'),
    'the rollback started over',
  );
  assert.equal(node.process?.loaded, 'old');
  await runUntilAction(REPO_ROOT, node, RETRY, 'finish');
  assert.deepEqual([node.process?.loaded, node.isReady(), node.journal], ['new', true, undefined]);
}

test('this version finishes a rollback that the last release resumed, and then the rotation', () =>
  handOver(LAST_RELEASE));

for (const release of ['0.5', '0.6'] as const)
  soakTest(`it finishes the journal of ${release} too`, () => handOver(RELEASES[release]));
