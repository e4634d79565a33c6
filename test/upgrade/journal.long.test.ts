// tls-rotator's journal stays on a node, so another version may have to finish what one began. Each version's own rules
// and parser work on a simulated node.
import assert from 'node:assert/strict';
import path from 'node:path';
import { test } from 'node:test';
import { installRelease, LAST_RELEASE, RELEASES } from '@colonnade/test-support/releases';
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
  const chooseNextAction: typeof Machine.chooseNextAction =
    root === checkout
      ? (await import(path.join(rules, 'node-state-machine.ts'))).chooseNextAction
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

async function handOver(writer: string, reader: string): Promise<void> {
  const node = new ModelNode();
  node.faults.add('every start crashes');
  await runUntilAction(writer, node, FIRST, 'fail');
  node.faults.clear();
  await runUntilAction(writer, node, RETRY, 'resume');
  assert.partialDeepStrictEqual(node.journal?.value, { phase: 'back', attempt: 'first', resumed: 'second' });

  assert.ok(
    !(await runUntilAction(reader, node, RETRY, 'finish')).includes('resume'),
    'the rollback started over',
  );
  assert.equal(node.process?.loaded, 'old');
  await runUntilAction(reader, node, RETRY, 'finish');
  assert.deepEqual([node.process?.loaded, node.isReady(), node.journal], ['new', true, undefined]);
}

const checkout = path.join(import.meta.dirname, '../..');

test('this version finishes a rollback that the last release resumed, and then the rotation', async () =>
  await handOver(await installRelease(LAST_RELEASE), checkout));

test('the last release does the same with a journal of this version', async () =>
  await handOver(checkout, await installRelease(LAST_RELEASE)));

soakTest("release 0.5 and this version finish each other's journals too", async () => {
  const release = await installRelease(RELEASES['0.5']);
  await handOver(release, checkout);
  await handOver(checkout, release);
});
