import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DAY_MS } from '@colonnade/contracts/time';
import type { HealthEvidence } from '../evidence.ts';
import { masterTokenExpiryCheck, tokenExpiryCheck } from './token-expiry.ts';

test("a master's token is urgent before it expires, but a short-lived one only near its end", async () => {
  const findUrgency = async (daysLeft: number, lifetimeDays: number) => {
    const times = { ends_at_ms: Date.now() + daysLeft * DAY_MS, lifetime_ms: lifetimeDays * DAY_MS };
    const findings = await masterTokenExpiryCheck.run({
      store: { getMaster: async () => ({ tokenIds: ['t'] }) },
      vitals: [{ master_tokens: [{ master: 'east', id: 't', ...times }] }],
    } as unknown as HealthEvidence);
    return findings?.[0]?.problem?.urgency;
  };
  assert.deepEqual(await Promise.all([15, 8, 6].map((daysLeft) => findUrgency(daysLeft, 365))), [
    undefined,
    'soon',
    'now',
  ]);
  assert.deepEqual([await findUrgency(0.5, 1), await findUrgency(0.05, 1)], ['soon', 'now']);
});

test('an API token is urgent before it expires only if it is in use', async () => {
  const findProblem = async (token: object) => {
    const expiry = { id: 't', atMs: Date.now() + 6 * DAY_MS, lifetimeMs: 90 * DAY_MS, ...token };
    const evidence = { readTokenExpiries: async () => [expiry] } as unknown as HealthEvidence;
    return (await tokenExpiryCheck.run(evidence))?.[0]?.problem;
  };
  assert.equal((await findProblem({}))?.urgency, 'soon');
  assert.equal((await findProblem({ usedAtMs: Date.now() - 3 * DAY_MS }))?.urgency, 'soon');
  const inventory = await findProblem({ usedAtMs: Date.now() - DAY_MS, inventoriesOf: 'east' });
  assert.equal(inventory?.urgency, 'now');
  assert.match(inventory?.detail ?? '', /master east.*new installer/u);
});
