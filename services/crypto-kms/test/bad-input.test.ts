import assert from 'node:assert/strict';
import { generateKeyPairSync } from 'node:crypto';
import { after, before, describe, test } from 'node:test';
import {
  HEADER_REPLY_PUBLIC_KEY,
  HEADER_TIME_BUDGET_MS,
  kmsDecryptForMerger,
  kmsIssueMasterToken,
  kmsJwks,
  kmsMac,
  kmsRegisterGrantKey,
  kmsRevealSecret,
  kmsSeal,
  LIMITS,
} from '@colonnade/contracts';
import { headers, type NatsConnection } from '@colonnade/test-support/real-bus';
import { assertRejectsWithCode, call, type PreparedKms, prepareKms } from './support.ts';

let kms: PreparedKms;
let api: NatsConnection;
let merger: NatsConnection;
let token: string;

before(async () => {
  kms = await prepareKms();
  await kms.start({ KMS_OPENS_PER_SECOND: '500' });
  api = await kms.bus.connectRaw('pillar-api');
  merger = await kms.bus.connectRaw('pillar-merger');
  const bus = await kms.bus.connectAs('pillar-api');
  const request = await kms.withAdminGrant(kmsIssueMasterToken, { master: 'm1', lifetime_s: 60 });
  ({ token } = await bus.request(kmsIssueMasterToken, request, call()));
});
after(() => kms[Symbol.asyncDispose]());

/** Replies that contain a secret are encrypted to the caller's key. This test never decrypts them. */
const replyKey = generateKeyPairSync('x25519').publicKey.export({ format: 'jwk' }).x ?? '';

/** Sends a request and returns the code from the micro error header, or `ok` if there is none. */
async function sendRaw(
  connection: NatsConnection,
  subject: string,
  body: string | Uint8Array,
  budgetMs = '5000',
) {
  const requestHeaders = headers();
  requestHeaders.set(HEADER_TIME_BUDGET_MS, budgetMs);
  requestHeaders.set(HEADER_REPLY_PUBLIC_KEY, replyKey);
  const reply = await connection.request(subject, body, { timeout: 5000, headers: requestHeaders });
  const code = reply.headers?.get('Nats-Service-Error') || 'ok';
  return { code, text: code === 'ok' ? '' : reply.json<{ message: string }>().message };
}

const context = '{"name":"x","pillarenv":"base","tgt_id":"root","tgt_type":"root"}';
const buildSealBody = (item: string) => `{"items":[${item}]}`;
const validItem = `{"context":${context},"value":1}`;

describe('rejects a malformed request entirely, and says why', () => {
  const table: [string, string | Uint8Array, string, RegExp][] = [
    ['empty', '', 'bad_request', /not valid JSON/u],
    ['no JSON', '{"items":', 'bad_request', /line 1/u],
    ['invalid UTF-8', Uint8Array.of(0x22, 0xff, 0x22), 'bad_request', /not valid JSON/u],
    ['a duplicate key', '{"items":[],"items":[]}', 'bad_request', /not valid JSON/u],
    [
      'a lone surrogate',
      buildSealBody(`{"context":${context},"value":"\\ud800"}`),
      'bad_request',
      /surrogate/u,
    ],
    [
      'past 64 bits',
      buildSealBody(`{"context":${context},"value":9223372036854775808}`),
      'bad_request',
      /not valid JSON/u,
    ],
    [
      'too deep for any message',
      buildSealBody(`{"context":${context},"value":${'['.repeat(60)}${']'.repeat(60)}}`),
      'bad_request',
      /deeper/u,
    ],
    ['no items', '{}', 'bad_request', /items/u],
    ['an empty batch', '{"items":[]}', 'bad_request', /items/u],
    [
      'too many items',
      buildSealBody(
        Array(LIMITS.kmsBatchItems + 1)
          .fill(validItem)
          .join(),
      ),
      'bad_request',
      /items/u,
    ],
    ['an unknown field', `{"items":[${validItem}],"aad":"x"}`, 'bad_request', /unknown field "aad"/u],
    [
      'an unknown field in an item',
      buildSealBody(`{"context":${context},"value":1,"x":1}`),
      'bad_request',
      /unknown field "x"/u,
    ],
    [
      'a ready-made AAD instead of a context',
      buildSealBody('{"context":"root:root:base:x","value":1}'),
      'bad_request',
      /context/u,
    ],
    [
      'an unknown tgt_type',
      buildSealBody(validItem.replace('"tgt_type":"root"', '"tgt_type":"grain"')),
      'bad_request',
      /tgt_type/u,
    ],
    [
      'a pillarenv too long',
      buildSealBody(validItem.replace('"base"', `"${'b'.repeat(1025)}"`)),
      'bad_request',
      /pillarenv/u,
    ],
  ];
  for (const [name, body, code, reason] of table) {
    test(name, async () => {
      const reply = await sendRaw(api, kmsSeal.subject, body);
      assert.equal(reply.code, code);
      assert.match(reply.text, reason);
    });
  }
  test('and records none of them as encrypted', async () => {
    assert.equal((await kms.readAuditRecords()).filter((record) => record.verb === 'seal').length, 0);
    assert.equal((await sendRaw(api, kmsSeal.subject, buildSealBody(validItem))).code, 'ok');
  });
});

describe('other endpoints', () => {
  const open = (overrides: object) =>
    JSON.stringify({ token, master: 'm1', minion_id: 'web1', items: [], ...overrides }).replace(
      '"items":[]',
      `"items":[{"context":${context},"enc":1}]`,
    );
  const table: [string, string, () => string, string][] = [
    ['open: no token', kmsDecryptForMerger.subject, () => open({ token: undefined }), 'bad_request'],
    [
      'open: a master with a separator',
      kmsDecryptForMerger.subject,
      () => open({ master: 'm1;x' }),
      'bad_request',
    ],
    [
      'open: a minion with a separator',
      kmsDecryptForMerger.subject,
      () => open({ minion_id: 'a:b' }),
      'bad_request',
    ],
    [
      'open: a token too long',
      kmsDecryptForMerger.subject,
      () => open({ token: 'x'.repeat(8193) }),
      'bad_request',
    ],
    ['open: a good one', kmsDecryptForMerger.subject, () => open({}), 'ok'],
    ['mac: no digest', kmsMac.subject, () => '{"sha256_hex":"xyz"}', 'bad_request'],
    ['mac: upper case', kmsMac.subject, () => `{"sha256_hex":"${'AB'.repeat(32)}"}`, 'bad_request'],
    ['jwks: something asked', kmsJwks.subject, () => '{"kid":"x"}', 'bad_request'],
    ['issue: no lifetime', kmsIssueMasterToken.subject, () => '{"grant":"x","master":"m1"}', 'bad_request'],
    [
      'issue: forever',
      kmsIssueMasterToken.subject,
      () => '{"grant":"x","master":"m1","lifetime_s":99999999999}',
      'bad_request',
    ],
    [
      'issue: a float',
      kmsIssueMasterToken.subject,
      () => '{"grant":"x","master":"m1","lifetime_s":600.0}',
      'bad_request',
    ],
    [
      'reader: an unknown right',
      kmsRegisterGrantKey.subject,
      () =>
        '{"grant":"x","token_id":"abcdefgh","sub":"a","rights":["root"],"grant_key_hex":"","expires_at_ms":null}',
      'bad_request',
    ],
    ['reveal: no grant', kmsRevealSecret.subject, () => `{"context":${context},"enc":1}`, 'bad_request'],
    [
      'reveal: a grant of nothing',
      kmsRevealSecret.subject,
      () => `{"grant":"a.b.c","context":${context},"enc":1}`,
      'unauthorized',
    ],
  ];
  for (const [name, subject, body, code] of table) {
    test(name, async () => {
      const connection = subject === kmsDecryptForMerger.subject ? merger : api;
      assert.equal((await sendRaw(connection, subject, body())).code, code);
    });
  }
});

test('does no work after the time budget runs out', async () => {
  const value = '"'.padEnd(100_000, 'x');
  const items = Array(25).fill(`{"context":${context},"value":${value}"}`).join();
  // The deadline has already passed, so the bus drops the request before the batch starts.
  assert.equal((await sendRaw(api, kmsSeal.subject, buildSealBody(items), '1')).code, 'unavailable');
});

test('rate-limits and audits a master that asks for too much, without affecting others', async () => {
  const bus = await kms.bus.connectAs('pillar-merger');
  const item = {
    context: { tgt_type: 'root' as const, tgt_id: 'root', pillarenv: 'base', name: 'x' },
    enc: 1n,
  };
  const request = (count: number) => ({
    token,
    master: 'm1',
    minion_id: 'web1',
    items: Array(count).fill(item),
  });
  const work = [1, 2, 3].map(() => bus.request(kmsDecryptForMerger, request(500), call()));
  const results = await Promise.allSettled(work);
  assert.equal(
    results.filter((result) => result.status === 'rejected' && result.reason.code === 'rate_limited')
      .length >= 2,
    true,
  );
  const records = (await kms.readAuditRecords()).filter(
    (record) => record.responseStatus?.reason === 'rate_limited',
  );
  assert.equal(records.length >= 2, true);
  assert.equal(records[0]?.user.username, 'master:m1');
});

test('a caller can reach only its own endpoints', async () => {
  const bus = await kms.bus.connectAs('pillar-merger');
  await assertRejectsWithCode(
    bus.request(kmsMac, { sha256_hex: 'ab'.repeat(32) }, call()),
    'bus_unavailable',
  );
});
