import assert from 'node:assert/strict';
import { generateKeyPairSync, randomBytes, randomUUID } from 'node:crypto';
import { after, before, describe, test } from 'node:test';
import type { Bus } from '@colonnade/bus';
import {
  encodeTree,
  HEADER_REPLY_PUBLIC_KEY,
  HEADER_TIME_BUDGET_MS,
  kmsCheckDecryptable,
  kmsCreateEnrollment,
  kmsDecryptForMerger,
  kmsEnroll,
  kmsIssueMasterToken,
  kmsIssueTaskToken,
  kmsRenewWorkloadToken,
  kmsRevealSecret,
  kmsSeal,
  minionTarget,
  zEnc,
} from '@colonnade/contracts';
import { arbitraryMutants, assertNoSecretIn, getFuzzOptions } from '@colonnade/test-support/fuzz';
import { arbitraryEncMutants, type EncFields, formatEncValue } from '@colonnade/test-support/fuzz-enc';
import { fc } from '@colonnade/test-support/property';
import { headers, type NatsConnection } from '@colonnade/test-support/real-bus';
import { parseValue, toPlain, type Value, ValueError, valuesEqual } from '@colonnade/value';
import { call, type PreparedKms, prepareKms } from './support.ts';

const SECRET = 'correct horse battery staple';
const BATCH = 100;
const target = minionTarget('web1', 'm1');
const context = { tgt_type: target.tgtType, tgt_id: target.tgtId, pillarenv: target.pillarenv, name: 'x' };
/** Replies that contain a secret are encrypted to the caller's key. This test never decrypts them. */
const replyKey = generateKeyPairSync('x25519').publicKey.export({ format: 'jwk' }).x ?? '';

/** A smaller sample of the other fuzz tests, run through a real nats-server and the full request path. */
describe('fuzzing a running KMS', () => {
  let kms: PreparedKms;
  let api: Bus;
  let merger: Bus;
  let rawApi: NatsConnection;
  let rawMerger: NatsConnection;
  let master: string;
  let sealed: Value[];
  before(async () => {
    kms = await prepareKms();
    await kms.start({
      KMS_ROOT_KEY_B64: randomBytes(32).toString('base64'),
      KMS_OPENS_PER_SECOND: '1000000',
    });
    api = await kms.bus.connectAs('pillar-api');
    merger = await kms.bus.connectAs('pillar-merger');
    rawApi = await kms.bus.connectRaw('pillar-api');
    rawMerger = await kms.bus.connectRaw('pillar-merger');
    const issueRequest = await kms.withAdminGrant(kmsIssueMasterToken, { master: 'm1', lifetime_s: 600 });
    ({ token: master } = await api.request(kmsIssueMasterToken, issueRequest, call()));
    const plainItems = [SECRET, 'another'].map((value) => ({ context, value }));
    const { items } = await api.request(kmsSeal, { items: plainItems }, call());
    sealed = items.map((item) => (item.ok ? encodeTree(zEnc, item.result) : assert.fail()));
  });
  after(() => kms[Symbol.asyncDispose]());

  /** Sends a raw request and returns the reply's code and text. */
  async function sendRaw(connection: NatsConnection, subject: string, body: string) {
    const requestHeaders = headers();
    requestHeaders.set(HEADER_TIME_BUDGET_MS, '5000');
    requestHeaders.set(HEADER_REPLY_PUBLIC_KEY, replyKey);
    const reply = await connection.request(subject, body, { timeout: 5000, headers: requestHeaders });
    return { code: reply.headers?.get('Nats-Service-Error') || 'ok', text: reply.string() };
  }

  /** Asserts that an endpoint refuses mutated tokens. */
  async function assertRefusesMutants(
    connection: NatsConnection,
    subject: string,
    genuine: readonly string[],
    buildBody: (token: string) => object,
  ) {
    const property = fc.property(arbitraryMutants(genuine), async (token) => {
      if (genuine.includes(token)) return;
      const { code, text } = await sendRaw(connection, subject, JSON.stringify(buildBody(token)));
      assert.ok(['unauthorized', 'bad_request'].includes(code), `${code}: ${text}`);
      assertNoSecretIn(text, [...genuine, SECRET]);
    });
    await fc.assert(property, getFuzzOptions(250));
  }

  test('refuses mutated master tokens, identities, grants and one-time tokens, and still accepts the originals', async () => {
    const open = (token: string) => ({
      token,
      master: 'm1',
      minion_id: 'web1',
      items: [{ context, enc: sealed[0] as Value }],
    });
    await assertRefusesMutants(rawMerger, kmsDecryptForMerger.subject, [master], (token) => {
      return { ...open(token), items: [{ context, enc: toPlain(sealed[0] as Value) }] };
    });
    const [opened] = (await merger.request(kmsDecryptForMerger, open(master), call())).items;
    assert.ok(opened?.ok && opened.result === SECRET);

    const reveal = (grant: string) => ({ grant, context, enc: toPlain(sealed[0] as Value) });
    const revealRequest = { context, enc: sealed[0] as Value };
    const { grant: validGrant } = await kms.withAdminGrant(kmsRevealSecret, revealRequest);
    const otherRequest = { ...revealRequest, context: { ...context, name: `${context.name}x` } };
    const { grant: otherGrant } = await kms.withAdminGrant(kmsRevealSecret, otherRequest);
    await assertRefusesMutants(rawApi, kmsRevealSecret.subject, [validGrant, otherGrant], reveal);
    const revealed = await api.request(
      kmsRevealSecret,
      { ...reveal(validGrant), enc: sealed[0] as Value },
      call(),
    );
    assert.equal(revealed.value, SECRET);

    const workload = { kind: 'service', service: 'shop' } as const;
    const sid = randomUUID();
    const enrollRequest = await kms.withAdminGrant(kmsCreateEnrollment, { workload, sid, lifetime_s: 600 });
    const { token: oneTimeToken } = await api.request(kmsCreateEnrollment, enrollRequest, call());
    await assertRefusesMutants(rawApi, kmsEnroll.subject, [oneTimeToken], (token) => ({ token }));
    const { token: service } = await api.request(kmsEnroll, { token: oneTimeToken }, call());

    const taskRequest = await kms.withAdminGrant(kmsIssueTaskToken, { task: 't1', template: 'deploy' });
    const task = await api.request(kmsIssueTaskToken, taskRequest, call());
    await assertRefusesMutants(rawApi, kmsRenewWorkloadToken.subject, [service, task.token], (token) => ({
      token,
    }));
    assert.match((await api.request(kmsRenewWorkloadToken, { token: service }, call())).token, /^eyJ/u);
  });

  test('answers each item in a batch separately, and decrypts only the genuine ones', async () => {
    const genuine = sealed.map((value) => (toPlain(value) as { $enc: EncFields }).$enc);
    const contextText = JSON.stringify(context);
    const open = async (values: readonly Value[]) => {
      const items = values.map((enc) => ({ context, enc }));
      return (
        await merger.request(
          kmsDecryptForMerger,
          { token: master, master: 'm1', minion_id: 'web1', items },
          call(),
        )
      ).items;
    };
    await fc.assert(
      fc.property(
        fc.array(arbitraryEncMutants(genuine), { minLength: 1, maxLength: BATCH }),
        async (texts) => {
          const small = texts.filter((text) => text.length < 20_000 && isMessage(text));
          if (small.length === 0) return;
          const values = small.map((text) => parseValue(text));
          const body = `{"items":[${small.map((text) => `{"context":${contextText},"enc":${text}}`).join(',')}]}`;
          const checked = await sendRaw(rawApi, kmsCheckDecryptable.subject, body);
          assert.equal(checked.code, 'ok', checked.text);
          assertNoSecretIn(checked.text, [SECRET]);
          const opened = await open(values);
          for (const [i, { ok }] of (
            JSON.parse(checked.text) as { items: { ok: boolean }[] }
          ).items.entries()) {
            const index = sealed.findIndex((candidate) => valuesEqual(candidate, values[i] as Value));
            assert.equal(ok, index >= 0, small[i]);
            const item = opened[i];
            if (item?.ok) assert.equal(item.result, [SECRET, 'another'][index], small[i]);
            else assert.match(String(item?.error.code), /^(?:value_invalid|kid_unknown|decrypt_failed)$/u);
            assert.equal(item?.ok, ok, small[i]);
          }
        },
      ),
      getFuzzOptions(60),
    );
  });

  test('gives a documented reply that leaks no secret, however a message is mutated', async () => {
    const genuine = sealed.map((value) => (toPlain(value) as { $enc: EncFields }).$enc);
    const enc = formatEncValue(genuine[0] as EncFields);
    const item = `{"context":${JSON.stringify(context)},"enc":${enc}}`;
    const message = `{"token":"${master}","master":"m1","minion_id":"web1","items":[${item}]}`;
    const mutant = fc.oneof(
      arbitraryMutants([message]),
      arbitraryEncMutants(genuine).map((text) => message.replace(enc, () => text)),
      fc
        .constantFrom('items', 'token', 'master', 'enc')
        .map((name) => message.replace(/\}$/u, `,"${name}":null}`)),
    );
    const codes = ['ok', 'bad_request', 'unauthorized', 'too_large'];
    await fc.assert(
      fc.property(mutant, async (text) => {
        const reply = await sendRaw(rawMerger, kmsDecryptForMerger.subject, text);
        assert.ok(codes.includes(reply.code), `${reply.code}: ${reply.text}`);
        assertNoSecretIn(reply.text, [SECRET, master]);
      }),
      getFuzzOptions(400),
    );
  });
});

/** Whether the text is valid as a message. If it isn't, the whole request is refused. */
function isMessage(text: string): boolean {
  try {
    parseValue(text, { maxDepth: 40 });
    return true;
  } catch (error) {
    assert.ok(error instanceof ValueError, String(error));
    return false;
  }
}
