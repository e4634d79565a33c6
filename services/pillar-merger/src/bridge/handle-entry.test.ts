import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DAY_MS, encodeText, GET_PILLAR_EVENT, zBridgeRequest } from '@colonnade/contracts';
import { createByteBudget } from '../byte-budget.ts';
import { type OutcomeReporter, withBridgeOutcomeRecording } from '../outcomes.ts';
import { type EntryOutcome, handleEntry } from './handle-entry.ts';
import type { StoredReply } from './replies.ts';

const NOW_MS = 1_700_000_000_000;

function buildEntry(startMs: number, ttlMs: number) {
  const request = {
    v: 1,
    event: GET_PILLAR_EVENT,
    master: 'm1',
    minion_id: 'web',
    pillarenv: 'base',
    token: 't',
    ttl_ms: ttlMs,
  } as const;
  return {
    master: 'm1',
    id: `${startMs}-0`,
    data: Buffer.from(encodeText(zBridgeRequest, request)),
  };
}

async function handle(
  startMs: number,
  ttlMs: number,
  { deliveries = 1, isStored = true } = {},
): Promise<{ replies: StoredReply[]; outcomes: EntryOutcome[] }> {
  const replies: StoredReply[] = [];
  const outcomes: EntryOutcome[] = [];
  await handleEntry(
    { ...buildEntry(startMs, ttlMs), deliveries },
    {
      budget: createByteBudget(1),
      // Simulates a service that never responds.
      merge: () => new Promise(() => {}),
      forwardStatus: async () => ({}),
      onStatusFailed() {},
      recordRefusal: async () => {},
      openSeal: async (_master, json) => ({ json }),
      storeReply: async (reply) => {
        replies.push(reply);
        return isStored;
      },
      nowMs: () => NOW_MS,
      onOutcome: (outcome) => outcomes.push(outcome),
    },
  );
  return { replies, outcomes };
}

for (const [description, startMs] of [
  ['now', NOW_MS],
  ['an hour ahead, as after a clock that was set back', NOW_MS + DAY_MS / 24],
  ['weeks ahead, as a master may choose it', NOW_MS + 40 * DAY_MS],
] as const) {
  test(`an entry of ${description} holds its slot no longer than its ttl`, {
    timeout: 5000,
  }, async () => {
    const { replies, outcomes } = await handle(startMs, 200);
    assert.equal(replies.length, 1);
    assert.match(String(replies[0]?.text), /"code":"unavailable"/u);
    assert.equal(outcomes[0]?.code, 'unavailable');
  });
}

test('an expired entry gets an error immediately', async () => {
  const { replies } = await handle(NOW_MS - 300, 200);
  assert.match(String(replies[0]?.text), /"code":"expired"/u);
});

test('a request that was taken over is no failure of the minion if its first merger answered in time', async () => {
  const collectCodes = async (startMs: number, deliveries: number) => {
    const codes: string[] = [];
    const outcomes: Partial<OutcomeReporter> = { record: ({ code }) => void codes.push(code) };
    const telemetry = withBridgeOutcomeRecording(
      { outcome(_: EntryOutcome) {} },
      outcomes as OutcomeReporter,
    );
    for (const outcome of (await handle(startMs, 200, { deliveries, isStored: false })).outcomes)
      telemetry.outcome(outcome);
    return codes;
  };
  assert.deepEqual(await collectCodes(NOW_MS, 2), []);
  assert.deepEqual(await collectCodes(NOW_MS - 300, 2), ['late'], 'the master has stopped waiting');
  assert.deepEqual(await collectCodes(NOW_MS, 1), ['late'], 'Redis has lost the request');
});
