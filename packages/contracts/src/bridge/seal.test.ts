import assert from 'node:assert/strict';
import { test } from 'node:test';
import { getCaseCount } from '@colonnade/test-support/generated-cases';
import { fc } from '@colonnade/test-support/property';
import { createBridgeKey, derivePublicBridgeKey } from './key.ts';
import {
  BRIDGE_SUITE,
  openReply,
  openRequest,
  readSealedHeader,
  SEALED_REPLY_OVERHEAD,
  sealReply,
  sealRequest,
  setUpRecipient,
  setUpSender,
} from './seal.ts';

const hex = (text: string) => Buffer.from(text, 'hex');

async function setUp(master = 'm1') {
  const privateKey = createBridgeKey();
  const pair = { privateKey, publicKey: derivePublicBridgeKey(privateKey, 'the key') };
  const sender = await setUpSender(pair.publicKey, master);
  const request = sealRequest(sender, 'the request');
  return { pair, sender, request, recipient: await setUpRecipient(pair, master, request) };
}

test('the cipher suite matches the test vectors of RFC 9180, appendix A.7.1', async () => {
  const skRm = hex('33d196c830a12f9ac65d6e565a590d80f04ee9b19c83c87f2c170d972a812848');
  const pkRm = hex('194141ca6c3c3beb4792cd97ba0ea1faff09d98435012345766ee33aae2d7664');
  const enc = hex('e5e8f9bfff6c2f29791fc351d2c25ce1299aa5eaca78a757c0b4fb4bcd830918');
  const info = Buffer.from('Ode on a Grecian Urn');
  assert.equal(derivePublicBridgeKey(skRm.toString('base64'), 'skRm'), pkRm.toString('base64'));
  const sender = await BRIDGE_SUITE.createSenderContext({
    recipientPublicKey: await BRIDGE_SUITE.kem.deserializePublicKey(pkRm),
    info,
    ekm: hex('55bc245ee4efda25d38f2d54d5bb6665291b99f8108a8c4b686c2b14893ea5d9'),
  });
  assert.deepEqual(Buffer.from(sender.enc), enc);
  const recipientKey = await BRIDGE_SUITE.kem.deserializePrivateKey(skRm);
  const recipient = await BRIDGE_SUITE.createRecipientContext({ recipientKey, enc, info });
  const exported = {
    '': '7a36221bd56d50fb51ee65edfd98d06a23c4dc87085aa5866cb7087244bd2a36',
    '\0': 'd5535b87099c6c3ce80dc112a2671c6ec8e811a2f284f948cec6dd1708ee33f0',
    TestContext: 'ffaabc85a776136ca0c378e5d084c9140ab552b78f039d2e8775f26efff4c70e',
  };
  for (const context of [sender, recipient])
    for (const [label, value] of Object.entries(exported))
      assert.deepEqual(Buffer.from(await context.export(Buffer.from(label), 32)), hex(value));
});

test('every string survives a round trip, and no nonce repeats', async () => {
  const { sender, recipient } = await setUp();
  const nonces = new Set<string>();
  const numRuns = getCaseCount(5000, 300);
  await fc.assert(
    fc.property(fc.string({ unit: 'grapheme' }), (text) => {
      const request = sealRequest(sender, text);
      const reply = sealReply(recipient, request, text);
      assert.equal(String(openRequest(recipient, request)), text);
      assert.equal(String(openReply(sender, request, reply)), text);
      assert.equal(reply.length, Buffer.byteLength(text) + SEALED_REPLY_OVERHEAD);
      nonces.add(request.toString('hex', 41, 53)).add(reply.toString('hex', 1, 13));
    }),
    { numRuns },
  );
  assert.equal(nonces.size, 2 * numRuns);
});

test('a message decrypts only for its own request, master and direction', async () => {
  const { pair, sender, request, recipient } = await setUp();
  const reply = sealReply(recipient, request, 'the reply');
  assert.equal(openReply(sender, sealRequest(sender, 'the request'), reply), undefined);
  assert.equal(openRequest(await setUpRecipient(pair, 'm2', request), request), undefined);
  const reflected = Buffer.concat([request.subarray(0, 1), request.subarray(41)]);
  assert.equal(openReply(sender, request, reflected), undefined);
});

test('fuzz: damaged or forged messages never decrypt, and no parser throws', async () => {
  const { sender, request, recipient } = await setUp();
  const reply = sealReply(recipient, request, 'the reply');
  const bytes = fc.uint8Array({ maxLength: 100, size: 'max' });
  const arbitraryCorruption = (original: Buffer) => {
    const position = fc.nat(original.length - 1);
    const splice = (offset: number, removed: number, added: Uint8Array) =>
      Buffer.concat([original.subarray(0, offset), added, original.subarray(offset + removed)]);
    return fc
      .oneof(
        fc
          .tuple(position, fc.nat(7))
          .map(([offset, bit]) => splice(offset, 1, Buffer.of(Number(original[offset]) ^ (1 << bit)))),
        position.map((offset) => original.subarray(0, offset)),
        fc.tuple(fc.nat(original.length), position, bytes).map((change) => splice(...change)),
        bytes.map((rest) => splice(1, original.length, rest)),
      )
      .filter((message) => !message.equals(original));
  };
  await fc.assert(
    fc.property(arbitraryCorruption(request), arbitraryCorruption(reply), (badRequest, badReply) => {
      assert.equal(
        readSealedHeader(badRequest) !== undefined,
        badRequest[0] === 2 && badRequest.length >= 69,
      );
      assert.equal(openRequest(recipient, badRequest), undefined);
      assert.equal(openReply(sender, request, badReply), undefined);
    }),
    { numRuns: getCaseCount(40_000) },
  );
});
