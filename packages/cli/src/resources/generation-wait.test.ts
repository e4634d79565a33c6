import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Session } from '../session.ts';
import { waitForGeneration } from './generation-wait.ts';

type First = { is_due: boolean; running?: string; last: string | null };

/** The first poll sees `first`. By the second, everything in `history` has ended, newest first. */
function wait({ running, ...first }: First, history: readonly string[]): Promise<string> {
  const polls = [{ ...first, running: running === undefined ? null : { id: running, minions: 1 } }];
  const call = async (operation: string) =>
    operation === 'GET /generations'
      ? { items: history.map((id) => ({ id })) }
      : (polls.shift() ?? { is_due: false, running: null, last: history[0] });
  return waitForGeneration({ api: () => ({ call }), out: { note() {} } } as unknown as Session, 60);
}

const CASES: Record<string, [first: First, history: string[], expected: string]> = {
  'only its own has ended': [{ is_due: true, last: 'g1' }, ['g2', 'g1'], 'g2'],
  'its own had ended before the first poll': [{ is_due: false, last: 'g2' }, ['g3', 'g2', 'g1'], 'g2'],
  'a later one has ended too': [{ is_due: true, last: 'g1' }, ['g3', 'g2', 'g1'], 'g2'],
  'its own is the first ever': [{ is_due: true, last: null }, ['g2', 'g1'], 'g1'],
  'its own was running': [{ is_due: false, running: 'g2', last: 'g1' }, ['g3', 'g2', 'g1'], 'g2'],
  'an earlier one was running': [{ is_due: true, running: 'g2', last: 'g1' }, ['g4', 'g3', 'g2', 'g1'], 'g3'],
  'an old one ran under a later date': [{ is_due: true, last: 'g1' }, ['g2', 'g1', 'g9'], 'g2'],
  'the last one ran under a later date': [{ is_due: false, running: 'g2', last: 'g9' }, ['g2', 'g9'], 'g2'],
};

test('returns the first generation that includes the request', { concurrency: true }, async (t) => {
  await Promise.all(
    Object.entries(CASES).map(([name, [first, history, expected]]) =>
      t.test(name, async () => assert.equal(await wait(first, history), expected)),
    ),
  );
});
