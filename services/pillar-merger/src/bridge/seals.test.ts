import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createBridgeKey, derivePublicBridgeKey, GET_PILLAR_EVENT, LIMITS } from '@colonnade/contracts';
import {
  BRIDGE_SUITE,
  openReply,
  type SenderSeal,
  sealRequest,
  setUpSender,
} from '@colonnade/contracts/bridge-seal';
import { getCaseCount } from '@colonnade/test-support/generated-cases';
import { fc } from '@colonnade/test-support/property';
import { createByteBudget } from '../byte-budget.ts';
import { handleEntry, MAX_DELIVERIES } from './handle-entry.ts';
import { createSealOpener } from './seals.ts';

function createPair() {
  const privateKey = createBridgeKey();
  return { privateKey, publicKey: derivePublicBridgeKey(privateKey, 'the key') };
}

const key = createPair();
const oldKey = createPair();
const seal = await setUpSender(key.publicKey, 'm1');

function buildRequestJson(overrides: object = {}): string {
  return JSON.stringify({
    v: 1,
    event: GET_PILLAR_EVENT,
    master: 'm1',
    minion_id: 'web',
    pillarenv: 'base',
    token: 't',
    ttl_ms: LIMITS.bridgeTtlMaxMs,
    sent_at_ms: Date.now(),
    ...overrides,
  });
}

/** A merger with both keys. `send` returns a reply's form and code, such as `sealed ok`. */
function createMerger({ requireSealed = false, value = 'x' } = {}) {
  const plainMasters: string[] = [];
  const sizes: number[] = [];
  const onPlain = (master: string) => void plainMasters.push(master);
  const keyStates: string[] = [];
  const openSeal = createSealOpener({
    keys: [key, oldKey],
    requireSealed,
    onPlain,
    onKey: ({ state }) => void keyStates.push(state),
  });
  const send = async (data: Buffer, { master = 'm1', deliveries = 1, sender = seal } = {}) => {
    let reply: Buffer = Buffer.alloc(0);
    await handleEntry(
      { master, id: '1000-0', data, deliveries },
      {
        merge: async () => ({ clock: 1, pillar: { value } }),
        budget: createByteBudget(1),
        forwardStatus: async () => ({}),
        onStatusFailed() {},
        recordRefusal: async () => {},
        openSeal,
        async storeReply({ text }) {
          reply = Buffer.from(text);
          return true;
        },
        nowMs: () => 1000,
        onOutcome() {},
      },
    );
    sizes.push(reply.length);
    const opened = openReply(sender, data, reply);
    return `${opened ? 'sealed' : 'plain'} ${JSON.parse(String(opened ?? reply)).error?.code ?? 'ok'}`;
  };
  const sendSealed = (sender: SenderSeal, overrides?: object) =>
    send(sealRequest(sender, buildRequestJson(overrides)), { sender });
  return { send, sendSealed, plainMasters, keyStates, sizes };
}

test('a merger replies in the form of the request, accepts each of its keys, and counts plain requests', async () => {
  const { send, sendSealed, plainMasters } = createMerger();
  assert.equal(await sendSealed(seal), 'sealed ok');
  assert.equal(await sendSealed(await setUpSender(oldKey.publicKey, 'm1')), 'sealed ok');
  assert.equal(await sendSealed(await setUpSender(createPair().publicKey, 'm1')), 'plain bad_request');
  assert.equal(await send(Buffer.from(buildRequestJson({ sent_at_ms: undefined }))), 'plain ok');
  assert.deepEqual(plainMasters, ['m1']);
});

test('a merger notes every use of an old or unknown key, but the current key only once per sender', async () => {
  const { sendSealed, keyStates } = createMerger();
  for (const { publicKey } of [key, oldKey, createPair()]) {
    const sender = await setUpSender(publicKey, 'm1');
    await sendSealed(sender);
    await sendSealed(sender);
  }
  assert.deepEqual(keyStates, ['current', 'old', 'old', 'unknown', 'unknown']);
});

test('where sealing is required, a plain request is refused and still counted', async () => {
  const { send, sendSealed, plainMasters } = createMerger({ requireSealed: true });
  assert.equal(await send(Buffer.from(buildRequestJson())), 'plain forbidden');
  assert.equal(await sendSealed(seal), 'sealed ok');
  assert.deepEqual(plainMasters, ['m1']);
});

test("a request cannot be decrypted on another master's stream, even after its keys are cached", async () => {
  const { send, sendSealed } = createMerger();
  assert.equal(await sendSealed(seal), 'sealed ok');
  assert.equal(
    await send(sealRequest(seal, buildRequestJson({ master: 'm2' })), { master: 'm2' }),
    'plain bad_request',
  );
});

test('a merger performs one key agreement per sender, and caches no keys from a damaged request', async (t) => {
  const { mock: agreements } = t.mock.method(BRIDGE_SUITE, 'createRecipientContext');
  const { send, sendSealed } = createMerger();
  assert.equal(await send(sealRequest(seal, buildRequestJson()).subarray(0, -1)), 'plain bad_request');
  assert.equal(agreements.callCount(), 1);
  for (let i = 0; i < 3; i += 1) assert.equal(await sendSealed(seal), 'sealed ok');
  assert.equal(agreements.callCount(), 2);
});

test('refusals are sealed once the request has been decrypted', async () => {
  const { send, sendSealed } = createMerger();
  const tooFarMs = 2 * LIMITS.bridgeClockDifferenceMs;
  assert.equal(await sendSealed(seal, { sent_at_ms: Date.now() - tooFarMs }), 'sealed expired');
  assert.equal(await sendSealed(seal, { sent_at_ms: Date.now() + tooFarMs }), 'sealed expired');
  assert.equal(await sendSealed(seal, { sent_at_ms: undefined }), 'sealed bad_request');
  assert.equal(await sendSealed(seal, { master: 'm2' }), 'sealed forbidden');
  const deliveries = MAX_DELIVERIES + 1;
  assert.equal(await send(sealRequest(seal, buildRequestJson()), { deliveries }), 'sealed internal');
});

test('the size limit of a reply includes its seal', async () => {
  const empty = createMerger({ value: '' });
  await empty.sendSealed(seal);
  const value = 'x'.repeat(LIMITS.bridgeReplyBytes - Number(empty.sizes[0]));
  assert.equal(await createMerger({ value }).sendSealed(seal), 'sealed ok');
  assert.equal(await createMerger({ value: `${value}x` }).sendSealed(seal), 'sealed too_large');
});

test('fuzz: a damaged request is refused, and the next valid one is answered', async () => {
  const { send, sendSealed } = createMerger();
  const validRequest = sealRequest(seal, buildRequestJson());
  // All zeros is a low-order point, which makes key agreement fail.
  const noise = fc.oneof(fc.uint8Array({ maxLength: 100, size: 'max' }), fc.constant(new Uint8Array(100)));
  await fc.assert(
    fc.property(fc.constantFrom(1, 9, 41, 53, 60), noise, async (prefixLength, rest) => {
      assert.equal(
        await send(Buffer.concat([validRequest.subarray(0, prefixLength), rest])),
        'plain bad_request',
      );
    }),
    { numRuns: getCaseCount(4000) },
  );
  assert.equal(await sendSealed(seal), 'sealed ok');
});
