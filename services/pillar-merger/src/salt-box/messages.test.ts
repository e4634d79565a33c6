import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ColonnadeError, LIMITS } from '@colonnade/contracts';
import { parseValue } from '@colonnade/value';
import {
  formatErrorReply,
  formatSuccessReply,
  parseSaltBoxMessage,
  type SaltBoxMessage,
} from './messages.ts';

const REPLY_TO = 'NOpTXOBHk4cbvkKJzsjZAs';
const MESSAGE: SaltBoxMessage = {
  replyTo: REPLY_TO,
  correlationId: 'cd38',
  master: 'm1',
  asked: { minionId: 'web-1', pillarenv: 'base' },
};

function read(body: object, headers: object = {}) {
  const data = JSON.stringify({ master: 'm1', minion_id: 'web-1', ...body });
  const envelope = { data, headers: { correlation_id: 'cd38', reply_to: REPLY_TO, ...headers } };
  return parseSaltBoxMessage(Buffer.from(JSON.stringify(envelope)));
}

const buildReplyData = (json: string) =>
  JSON.parse(formatSuccessReply(MESSAGE, { clock: 1, pillar: { a: parseValue(json) }, marked: ['a'] })).data;

test('spaces are trimmed from a pillarenv, and an empty one means base', () => {
  for (const pillarenv of [undefined, null, '', ' , ', ' base ,'])
    assert.deepEqual(read({ pillarenv }), MESSAGE);
  assert.deepEqual(read({ pillarenv: 'base , task:1' })?.asked, {
    minionId: 'web-1',
    pillarenv: 'base,task:1',
  });
});

test('a message is unreadable if it could select an arbitrary file or channel, or is too long', () => {
  for (const master of ['..', '../m1', '/etc/m1', 'a/../m1', '.m1', 'm1\0', 'm1\n', '', 1, undefined])
    assert.equal(read({ master }), undefined, String(master));
  for (const replyTo of ['master_get_pillar_data', `${REPLY_TO}\n`, REPLY_TO.slice(1), '', undefined])
    assert.equal(read({}, { reply_to: replyTo }), undefined, replyTo);
  assert.equal(read({ more: 'x'.repeat(LIMITS.bridgeRequestBytes) }), undefined);
  for (const text of ['', 'null', '{"data":{}}', '\x89BIN'])
    assert.equal(parseSaltBoxMessage(Buffer.from(text)), undefined);
});

test('an invalid minion id or pillarenv gets an error reply', () => {
  for (const body of [{ minion_id: 'a;b' }, { minion_id: undefined }, { pillarenv: ['base'] }]) {
    const query = read(body)?.asked;
    assert.ok(query instanceof ColonnadeError);
    assert.match(
      JSON.parse(JSON.parse(formatErrorReply(MESSAGE, query)).data).error,
      /^bad_request: .*(minion_id|pillarenv)/u,
    );
  }
});

test('large integers arrive as integers, even alongside keys that look like markers', () => {
  assert.equal(
    buildReplyData('{"z":[{"!int":"18446744073709551615"},3.0],"!!int":"1","2":{}}'),
    '{"master":"m1","pillars":{"a":{"z":[18446744073709551615,3.0],"!int":"1","2":{}}},"error":null}',
  );
});

test('number keys and bytes cause an error that names the pillar, instead of changing type', () => {
  assert.throws(() => buildReplyData('[{"!int 80":"x"}]'), {
    code: 'bad_request',
    message: /pillar a has a number key/u,
  });
  assert.throws(() => buildReplyData('{"k":{"!binary":"i/8="}}'), {
    code: 'bad_request',
    message: /pillar a has bytes/u,
  });
});

test('a pillar over the limit is an error', () => {
  const pillar = { a: 'x'.repeat(LIMITS.bridgeReplyBytes) };
  assert.throws(() => formatSuccessReply(MESSAGE, { clock: 1, pillar }), { code: 'too_large' });
});
