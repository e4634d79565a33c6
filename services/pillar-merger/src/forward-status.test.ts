import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type BridgeStatus, type MasterStatus, startCall } from '@colonnade/contracts';
import type { CachedView } from './estate-view.ts';
import { createMasterStatusForwarder } from './forward-status.ts';

const SENDER = { master: 'm1', host: 'salt-1', at_ms: 5 };
const CONTENT = { summary: {}, keys: {}, setup: {} };

const view = {
  master: (id: string) => (id === 'm1' ? { tokenIds: ['listed'] } : undefined),
} as unknown as CachedView;

/** Forwards a report whose token has a valid signature, so that only the estate can refuse it. */
function forwardReport(master: string, tokenId: string) {
  const forwardedReports: MasterStatus[] = [];
  const forward = createMasterStatusForwarder({
    estate: { read: async (_, compute) => ({ clock: { incarnation: 'i', tick: 1 }, result: compute(view) }) },
    verifyToken: async () => ({ tokenId }),
    async send(report) {
      forwardedReports.push(report);
      return { behind: ['web-1'] };
    },
  });
  const status = { master, host: SENDER.host, token: 'signed', ...CONTENT } as BridgeStatus;
  const reply = forward({ status, atMs: SENDER.at_ms, clockError: undefined }, startCall(60_000));
  return { reply, forwardedReports };
}

test('forwards a report whose token the master lists, but not the token itself', async () => {
  const { reply, forwardedReports } = forwardReport('m1', 'listed');
  assert.deepEqual(await reply, { behind: ['web-1'] });
  assert.deepEqual(forwardedReports, [{ ...SENDER, ...CONTENT }]);
});

test('forwards only the lockout if the master no longer lists the token', async () => {
  const { reply, forwardedReports } = forwardReport('m1', 'replaced');
  await assert.rejects(reply, { code: 'unauthorized' });
  assert.deepEqual(forwardedReports, [{ ...SENDER, lockout: 'refused' }]);
});

test('forwards nothing from a master that has been deleted', async () => {
  const { reply, forwardedReports } = forwardReport('m2', 'listed');
  await assert.rejects(reply, { code: 'unknown_master' });
  assert.deepEqual(forwardedReports, []);
});
