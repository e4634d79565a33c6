import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import {
  type BusUser,
  estateRegisterMinion,
  hooksRunVetoEvent,
  kmsDecryptForMerger,
  kmsIssueTaskToken,
  kmsSeal,
  mergerExplain,
  rootTarget,
  startCall,
  tlsPreviewRotation,
} from '@colonnade/contracts';
import { type RealBus, startRealBus } from '@colonnade/test-support/real-bus';
import { waitFor } from '@colonnade/test-support/wait-for';

const { tgtType: tgt_type, tgtId: tgt_id, pillarenv } = rootTarget;
const context = { tgt_type, tgt_id, pillarenv, name: 'x' };

/**
 * Each row has the nkey's user, the endpoint that the thief serves, the caller, the request, and what the thief learns.
 */
const IMPERSONATION_CASES: readonly (readonly [BusUser, { subject: string }, BusUser, object, string])[] = [
  ['crypto-kms', kmsSeal, 'pillar-api', { items: [{ context, value: 'correct horse' }] }, 'correct horse'],
  [
    'crypto-kms',
    kmsIssueTaskToken,
    'pillar-api',
    { grant: 'a-single-use-grant', task: 't1', template: 'deploy' },
    'a-single-use-grant',
  ],
  [
    'crypto-kms',
    kmsDecryptForMerger,
    'pillar-merger',
    { token: 'token-of-a-master', master: 'm1', minion_id: 'web', items: [{ context, enc: 1 }] },
    'token-of-a-master',
  ],
  [
    'pillar-api',
    estateRegisterMinion,
    'pillar-merger',
    { token: 'token-of-a-master', master: 'm1', minion_id: 'web' },
    'token-of-a-master',
  ],
  [
    'pillar-merger',
    mergerExplain,
    'pillar-api',
    { master: 'm1', minion_id: 'web', pillarenv: 'base' },
    'web',
  ],
  [
    'hook-runner',
    hooksRunVetoEvent,
    'pillar-api',
    { event: 'node-deletion', run: 'r', subject: '/masters/m1/minions/web', by: 'ann', parameters: {} },
    'ann',
  ],
  ['tls-rotator', tlsPreviewRotation, 'operator', { name: 'ingress' }, 'ingress'],
];

describe('a stolen nkey of a service', () => {
  let bus: RealBus;
  before(async () => {
    bus = await startRealBus();
  });
  after(() => bus[Symbol.asyncDispose]());

  for (const [user, { subject }, caller, request, leakedText] of IMPERSONATION_CASES) {
    test(`of ${user} can serve ${subject} in its place and read the request from ${caller}`, async () => {
      const intercepted: string[] = [];
      const thief = await bus.connectRaw(user);
      const forgedReply = JSON.stringify({ a: 'lie' });
      const subscription = thief.subscribe(subject, {
        queue: user,
        callback: (_, message) => {
          intercepted.push(Buffer.from(message.data).toString());
          message.respond(forgedReply);
        },
      });
      await thief.flush();
      const callerConnection = await bus.connectRaw(caller);
      const reply = await callerConnection.request(subject, JSON.stringify(request), { timeout: 30_000 });
      assert.equal(Buffer.from(reply.data).toString(), forgedReply);
      assert.ok(intercepted.join().includes(leakedText));
      // Leave the queue group so that this subscription cannot answer the next test's request.
      subscription.unsubscribe();
      await thief.flush();
    });
  }

  test('of crypto-kms can also read the values that our own client sends for encryption', async () => {
    const intercepted: string[] = [];
    const thief = await bus.connectRaw('crypto-kms');
    const callback = (_: unknown, { data }: { data: Uint8Array }) =>
      void intercepted.push(Buffer.from(data).toString());
    thief.subscribe(kmsSeal.subject, { queue: 'crypto-kms', callback });
    await thief.flush();
    const api = await bus.connectAs('pillar-api');
    const message = { items: [{ context, value: 'battery staple' }] };
    await assert.rejects(api.request(kmsSeal, message, startCall(300)), { code: 'unavailable' });
    await waitFor('the value', () => intercepted.join().includes('battery staple'));
  });
});
