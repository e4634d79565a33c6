import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { after, before, describe, test } from 'node:test';
import { LIMITS } from '@colonnade/contracts';
import { type ApiClient, type ApiClientResponse, createApiClient } from '@colonnade/embedded';
import { type EstateReader, openSqliteReader, type PillarRecord } from '@colonnade/estate-store';
import {
  type ApiWorld,
  assertProblem,
  requireEtag,
  sendPlain,
  startApiWorld,
  toPlainBody,
} from '@colonnade/test-support/pillar-api/harness';
import { parseValue, type Value } from '@colonnade/value';

/** `row` describes what is wrong with the request. */
type Case = {
  row: string;
  status: number;
  code?: string;
  field?: string;
  send: () => Promise<ApiClientResponse>;
};

describe('bad input is rejected entirely, with a reason', () => {
  let world: ApiWorld;
  let reader: EstateReader;
  let editor: ApiClient;
  let viewer: ApiClient;
  let spareToken: string;
  let root: { pid: string; etag: string };

  before(async () => {
    world = await startApiWorld();
    reader = await openSqliteReader({ path: world.storePath });
    editor = await world.createClient(['editor']);
    viewer = await world.createClient(['viewer']);
    spareToken = (await world.createToken(['viewer'], 'spare')).token;
    await world.admin.call('POST', '/masters', parseValue('{"id":"m1"}'));
    for (const [id, parent] of [
      ['c1', 'null'],
      ['c2', '"c1"'],
      ['c3', '"c2"'],
    ]) {
      await world.admin.call(
        'POST',
        '/collections',
        parseValue(`{"id":"${id}","name":"${id}","parent_id":${parent}}`),
      );
    }
    await putMinion('web-1', []);
    const created = await create('{"tgt_type":"root","name":"kept","value":1}');
    root = { pid: String(toPlainBody(created).pid), etag: requireEtag(created) };
    assert.equal(
      (await create('{"tgt_type":"root","name":"sealed","value":"x","is_secret":true}')).status,
      201,
    );
  });
  after(async () => {
    await reader[Symbol.asyncDispose]();
    await world[Symbol.asyncDispose]();
  });

  async function sendRaw(
    method: string,
    path: string,
    body?: string | Uint8Array<ArrayBuffer>,
    headers: Record<string, string> = {},
  ): Promise<ApiClientResponse> {
    const response = await fetch(new URL(path, world.api.url), {
      method,
      headers: {
        authorization: `Bearer ${world.adminToken}`,
        'content-type': 'application/json',
        ...headers,
      },
      ...(body === undefined ? {} : { body }),
    });
    const text = await response.text();
    return {
      status: response.status,
      headers: response.headers,
      value: text === '' ? undefined : parseValue(text),
    };
  }
  const create = (body: string | Uint8Array<ArrayBuffer>, headers?: Record<string, string>) =>
    sendRaw('POST', '/pillars', body, headers);
  const createWithName = (name: string) =>
    sendPlain(world.admin, 'POST', '/pillars', { tgt_type: 'root', name, value: 1 });
  const createWithValue = (json: string) => create(`{"tgt_type":"root","name":"v","value":${json}}`);
  const createSecret = (value: Value, name = 'v', client: ApiClient = world.admin) =>
    client.send('POST', '/pillars', { tgt_type: 'root', name, value, is_secret: true });
  const putMinion = (id: string, collections: string[]) =>
    sendPlain(
      world.admin,
      'PUT',
      `/masters/m1/minions/${encodeURIComponent(id)}`,
      { collections },
      { 'if-none-match': '*' },
    );
  const move = async (id: string, parent_id: string) => {
    const etag = requireEtag(await world.admin.send('GET', `/collections/${id}`));
    return sendPlain(world.admin, 'PATCH', `/collections/${id}`, { parent_id }, { 'if-match': etag });
  };
  const readStoredSecret = async (): Promise<Value> => {
    const snapshot = await reader.snapshot({
      since: undefined,
      scopes: ['base'],
      collections: false,
      masters: [],
      minions: [],
    });
    const secret = snapshot.scopes.get('base')?.find((pillar: PillarRecord) => pillar.name === 'sealed');
    assert.ok(secret);
    return secret.value;
  };
  const buildNestedJson = (levels: number) => '['.repeat(levels) + ']'.repeat(levels);

  // biome-ignore format: one case a line, like the table they are
  const CASES: readonly Case[] = [
    { row: 'an unknown `tgt_type`', status: 422, code: 'unprocessable', field: 'tgt_type', send: () => create('{"tgt_type":"rooot","name":"v","value":1}') },
    { row: 'an unknown task or template', status: 422, code: 'unprocessable', field: 'tgt_id', send: () => create('{"tgt_type":"task","tgt_id":"t1","name":"v","value":1}') },
    { row: '`POST /pillars/list` with a `tgt_type` other than root and minion', status: 422, code: 'unprocessable', field: 'tgt_type', send: () => sendRaw('POST', '/pillars/list', '{"tgt_type":"collection"}') },
    { row: 'an empty name', status: 422, code: 'unprocessable', field: 'name', send: () => createWithName('') },
    { row: 'a name over 255 bytes', status: 422, code: 'unprocessable', field: 'name', send: () => createWithName('é'.repeat(128)) },
    { row: 'a control character in a name', status: 422, code: 'unprocessable', field: 'name', send: () => createWithName('a\u0000b') },
    { row: 'the names `_errors` and `colonnade`', status: 422, code: 'unprocessable', field: 'name', send: () => createWithName('_errors') },
    { row: 'the names `_errors` and `colonnade`', status: 422, code: 'unprocessable', field: 'name', send: () => createWithName('colonnade') },
    { row: 'a name that configures Salt (`schedule`, `beacons`, `mine_functions`, `master_*`), from an editor', status: 403, code: 'forbidden', send: () => sendPlain(editor, 'POST', '/pillars', { tgt_type: 'root', name: 'schedule', value: {} }) },
    { row: '`:`, `;` or `,` in an id', status: 422, code: 'unprocessable', field: 'id', send: () => putMinion('web-1;master:m2', []) },
    { row: '`:`, `;` or `,` in an id', status: 422, code: 'unprocessable', field: 'id', send: () => sendRaw('POST', '/collections', '{"id":"c9;user:eve","name":"x"}') },
    { row: '`:`, `;` or `,` in an id', status: 422, code: 'unprocessable', field: 'tgt_id', send: () => create('{"tgt_type":"minion","tgt_id":"web-1;master:m2","master":"m1","name":"v","value":1}') },
    { row: '`:`, `;` or `,` in an id', status: 422, code: 'unprocessable', field: 'id', send: () => sendRaw('POST', '/masters', '{"id":"m1:x"}') },
    { row: 'an unknown minion, master or collection', status: 422, code: 'unknown_minion', field: 'minion_id', send: () => create('{"tgt_type":"minion","minion_id":"nobody","master":"m1","name":"v","value":1}') },
    { row: 'an unknown minion, master or collection', status: 422, code: 'unknown_master', field: 'master', send: () => create('{"tgt_type":"minion","minion_id":"web-1","master":"m9","name":"v","value":1}') },
    { row: 'an unknown minion, master or collection', status: 422, code: 'unprocessable', field: 'collection_id', send: () => create('{"tgt_type":"collection","collection_id":"c9","name":"v","value":1}') },
    { row: 'an unknown minion, master or collection', status: 422, code: 'unprocessable', field: 'collections.1', send: () => putMinion('web-2', ['c1', 'c9']) },
    { row: 'a target field for a different `tgt_type`', status: 422, code: 'unprocessable', field: 'master', send: () => create('{"tgt_type":"root","master":"m1","name":"v","value":1}') },
    { row: 'a `created_by` that is not the caller', status: 422, code: 'unprocessable', field: 'created_by', send: () => create('{"tgt_type":"root","name":"v","value":1,"created_by":"eve"}') },
    { row: 'a value over 32 levels', status: 422, code: 'value_invalid', field: 'value', send: () => createWithValue(buildNestedJson(LIMITS.valueDepth + 1)) },
    { row: 'a value over 32 levels', status: 422, code: 'value_invalid', send: () => createWithValue(buildNestedJson(2000)) },
    { row: 'a value over 256 KiB', status: 422, code: 'value_invalid', field: 'value', send: () => createWithValue(`"${'x'.repeat(LIMITS.valueBytes)}"`) },
    { row: 'an integer over 64 bits, or a float beyond double precision', status: 422, code: 'value_invalid', send: () => createWithValue('9223372036854775808') },
    { row: 'an integer over 64 bits, or a float beyond double precision', status: 422, code: 'value_invalid', send: () => createWithValue('1e999') },
    { row: 'text with half of a surrogate pair', status: 422, code: 'value_invalid', send: () => createWithValue('"\\ud800"') },
    { row: 'a duplicate key in an object', status: 400, code: 'bad_request', send: () => createWithValue('{"a":1,"a":2}') },
    { row: 'bytes that are not UTF-8', status: 400, code: 'bad_request', send: () => create(new Uint8Array([0x7b, 0x22, 0xff, 0x22, 0x3a, 0x31, 0x7d])) },
    { row: 'text that is not JSON (`NaN`, a comment, a trailing comma)', status: 400, code: 'bad_request', send: () => createWithValue('NaN') },
    { row: 'text that is not JSON (`NaN`, a comment, a trailing comma)', status: 400, code: 'bad_request', send: () => create('{"tgt_type":"root","name":"v","value":1,}') },
    { row: 'a missing body', status: 400, code: 'bad_request', send: () => create('') },
    { row: 'an unknown field or query parameter', status: 422, code: 'unprocessable', field: 'extra', send: () => create('{"tgt_type":"root","name":"v","value":1,"extra":1}') },
    { row: 'an unknown field or query parameter', status: 422, code: 'unprocessable', field: '__proto__', send: () => create('{"tgt_type":"root","name":"v","value":1,"__proto__":1}') },
    { row: 'an unknown field or query parameter', status: 422, code: 'unprocessable', field: 'deep', send: () => sendRaw('GET', '/collections?deep=1') },
    { row: 'a missing field, or a field of the wrong type', status: 422, code: 'unprocessable', field: 'value', send: () => create('{"tgt_type":"root","name":"v"}') },
    { row: 'a missing field, or a field of the wrong type', status: 422, code: 'unprocessable', field: 'is_secret', send: () => create('{"tgt_type":"root","name":"v","value":1,"is_secret":"yes"}') },
    { row: 'a missing field, or a field of the wrong type', status: 422, code: 'unprocessable', field: 'limit', send: () => sendRaw('POST', '/pillars/list', '{"limit":1.0}') },
    { row: 'a damaged `$enc`', status: 422, code: 'value_invalid', field: 'value', send: () => createSecret(parseValue('{"$enc":{"v":1}}')) },
    { row: 'a damaged `$enc`', status: 422, code: 'value_invalid', field: 'value', send: async () => createSecret(corruptCiphertext(await readStoredSecret()), 'sealed2') },
    { row: 'a `$enc` from another pillar', status: 422, code: 'value_invalid', field: 'value', send: async () => createSecret(await readStoredSecret(), 'elsewhere') },
    { row: 'a `$enc` from a caller without `secret:reveal`', status: 403, code: 'forbidden', send: async () => createSecret(await readStoredSecret(), 'sealed', editor) },
    { row: 'a `$enc` without `is_secret: true`, below the top level, or in an update', status: 422, code: 'value_invalid', field: 'value', send: () => createWithValue('{"$enc":1}') },
    { row: 'a `$enc` without `is_secret: true`, below the top level, or in an update', status: 422, code: 'value_invalid', field: 'value', send: () => createWithValue('[{"a":{"$enc":1}}]') },
    { row: 'a `$enc` without `is_secret: true`, below the top level, or in an update', status: 422, code: 'value_invalid', field: 'value', send: () => createSecret(parseValue('{"a":{"$enc":1}}')) },
    { row: 'a `$enc` without `is_secret: true`, below the top level, or in an update', status: 422, code: 'value_invalid', field: 'value', send: () => sendRaw('PUT', `/pillars/${root.pid}`, '{"value":{"$enc":1}}', { 'if-match': root.etag }) },
    { row: 'a collection nested under itself', status: 409, code: 'conflict', field: 'parent_id', send: () => move('c1', 'c3') },
    { row: 'a collection nested under itself', status: 409, code: 'conflict', field: 'parent_id', send: () => move('c2', 'c2') },
    { row: 'a collection tree over 32 levels', status: 409, code: 'conflict', field: 'parent_id', send: async () => exceedTreeDepth() },
    { row: 'a body over 512 KiB', status: 413, code: 'too_large', send: () => createWithValue(`"${'x'.repeat(LIMITS.httpBodyBytes)}"`) },
    { row: 'a page of more than 500 rows, or an invalid cursor', status: 422, code: 'unprocessable', field: 'limit', send: () => sendRaw('POST', '/pillars/list', '{"limit":501}') },
    { row: 'a page of more than 500 rows, or an invalid cursor', status: 422, code: 'unprocessable', field: 'limit', send: () => sendRaw('GET', '/masters?limit=501') },
    { row: 'a page of more than 500 rows, or an invalid cursor', status: 422, code: 'unprocessable', field: 'limit', send: () => sendRaw('GET', '/masters?limit=abc') },
    { row: 'a page of more than 500 rows, or an invalid cursor', status: 422, code: 'unprocessable', field: 'cursor', send: () => sendRaw('POST', '/pillars/list', '{"cursor":"abc"}') },
    { row: 'a page past the end', status: 200, send: () => sendRaw('POST', '/pillars/list', `{"cursor":"${Buffer.from('c1:zzzz').toString('base64url')}"}`) },
    { row: 'a body that is compressed, or has a non-JSON `Content-Type` or another charset', status: 415, code: 'unsupported_media_type', send: () => create('a=1', { 'content-type': 'application/x-www-form-urlencoded' }) },
    { row: 'a body that is compressed, or has a non-JSON `Content-Type` or another charset', status: 415, code: 'unsupported_media_type', send: () => create('{}', { 'content-encoding': 'gzip' }) },
    { row: 'a body that is compressed, or has a non-JSON `Content-Type` or another charset', status: 415, code: 'unsupported_media_type', send: () => create('{}', { 'content-type': 'application/json; charset=latin1' }) },
    { row: 'a change without If-Match', status: 428, code: 'precondition_required', field: 'If-Match', send: () => sendRaw('PUT', `/pillars/${root.pid}`, '{"value":2}') },
    { row: 'a change without If-Match', status: 428, code: 'precondition_required', field: 'If-None-Match', send: () => sendRaw('PUT', '/masters/m1/minions/web-3', '{"collections":[]}') },
    { row: 'a change with an old ETag', status: 412, code: 'precondition_failed', send: () => sendRaw('DELETE', `/pillars/${root.pid}`, undefined, { 'if-match': '"x.y.1"' }) },
    { row: 'a change with an old ETag', status: 412, code: 'precondition_failed', send: () => sendRaw('DELETE', `/pillars/${root.pid}`, undefined, { 'if-match': `W/${root.etag}` }) },
    { row: 'an invalid header (If-Match, If-None-Match, Idempotency-Key, Colonnade-Reason)', status: 400, code: 'bad_request', field: 'If-Match', send: () => sendRaw('DELETE', `/pillars/${root.pid}`, undefined, { 'if-match': 'x' }) },
    { row: 'an invalid header (If-Match, If-None-Match, Idempotency-Key, Colonnade-Reason)', status: 400, code: 'bad_request', field: 'If-None-Match', send: () => create('{"tgt_type":"root","name":"v","value":1}', { 'if-none-match': '"x"' }) },
    { row: 'an invalid header (If-Match, If-None-Match, Idempotency-Key, Colonnade-Reason)', status: 400, code: 'bad_request', field: 'Idempotency-Key', send: () => create('{"tgt_type":"root","name":"v","value":1}', { 'idempotency-key': 'x'.repeat(256) }) },
    { row: 'an invalid header (If-Match, If-None-Match, Idempotency-Key, Colonnade-Reason)', status: 400, code: 'bad_request', field: 'Colonnade-Reason', send: () => create('{"tgt_type":"root","name":"v","value":1}', { 'colonnade-reason': '%zz' }) },
    { row: 'an Idempotency-Key when the response contains a secret', status: 400, code: 'bad_request', field: 'Idempotency-Key', send: () => sendRaw('POST', '/tokens', '{"sub":"x","roles":["viewer"]}', { 'idempotency-key': 'k' }) },
    { row: '`PUT` on a secret', status: 409, code: 'secret_immutable', send: changeSecret },
    { row: '`seal` of a secret, or `unseal` of a plain pillar', status: 409, code: 'conflict', send: () => sendRaw('POST', `/pillars/${root.pid}/unseal`, undefined, { 'if-match': root.etag }) },
    { row: 'a second pillar with the same name and target', status: 409, code: 'already_exists', send: () => createWithName('kept') },
    { row: 'a second pillar, with If-None-Match: *', status: 412, code: 'precondition_failed', field: 'If-None-Match', send: () => create('{"tgt_type":"root","name":"kept","value":1}', { 'if-none-match': '*' }) },
    { row: 'an unknown path or id', status: 404, code: 'not_found', send: () => sendRaw('GET', '/pillars/nope') },
    { row: 'an unknown path or id', status: 404, code: 'not_found', send: () => sendRaw('GET', '/nope') },
    { row: 'an unknown path or id', status: 404, code: 'not_found', send: () => sendRaw('GET', `/pillars/${'x'.repeat(2000)}`) },
    { row: 'a method that the path does not support', status: 405, code: 'method_not_allowed', send: () => sendRaw('PATCH', '/pillars/list', '{}') },
    { row: 'a path with invalid percent-encoding', status: 400, code: 'bad_request', send: () => sendRaw('GET', '/pillars/%zz') },
    { row: 'no valid token', status: 401, code: 'unauthorized', send: () => sendRaw('GET', '/masters', undefined, { authorization: 'Basic YTpi' }) },
    { row: 'no valid token', status: 401, code: 'unauthorized', send: () => createApiClient(world.api.url, `${world.adminToken.slice(0, -1)}~`).send('GET', '/masters') },
    { row: 'bytes that are not HTTP', status: 400, code: 'bad_request', send: () => sendOverSocket('GET / HTTP/9.9\r\n\r\n') },
    { row: 'headers over 16 KiB', status: 431, code: 'bad_request', send: () => sendOverSocket(`GET / HTTP/1.1\r\nhost: x\r\nx: ${'y'.repeat(20_000)}\r\n\r\n`) },
    { row: 'more requests with one token than `REQUESTS_PER_MINUTE` and `REQUESTS_BURST` allow', status: 429, code: 'rate_limited', send: exceedRequestLimit },
    { row: 'over 60 forbidden requests from one user in a minute', status: 429, code: 'rate_limited', send: exceedDenialLimit },
    { row: 'over 60 requests without a valid token from one address in a minute', status: 429, code: 'rate_limited', send: exceedLoginLimit },
  ];

  /** Failed logins from the same address must not limit a valid token. */
  async function exceedLoginLimit(): Promise<ApiClientResponse> {
    for (let i = 0; i < 60; i += 1)
      await sendRaw('GET', '/masters', undefined, { authorization: 'Bearer x' });
    const response = await sendUntilLimited(401, () =>
      sendRaw('GET', '/masters', undefined, { authorization: 'Bearer x' }),
    );
    assert.ok(response.headers.get('retry-after'));
    assert.equal((await sendRaw('GET', '/masters')).status, 200);
    return response;
  }

  /** Starts a separate process with a low limit. Other tokens are not affected. */
  async function exceedRequestLimit(): Promise<ApiClientResponse> {
    const { url } = await world.startApi({ REQUESTS_PER_MINUTE: '1', REQUESTS_BURST: '2' });
    const busy = createApiClient(url, world.adminToken);
    const other = createApiClient(url, spareToken);
    for (const remaining of ['1', '0']) {
      const response = await busy.send('GET', '/masters');
      assert.deepEqual([response.status, response.headers.get('ratelimit-remaining')], [200, remaining]);
    }
    const response = await busy.send('GET', '/masters');
    assert.ok(Number(response.headers.get('retry-after')) > 0);
    assert.equal((await other.send('GET', '/masters')).status, 200);
    return response;
  }

  async function exceedDenialLimit(): Promise<ApiClientResponse> {
    for (let i = 0; i < 60; i += 1)
      assert.equal((await viewer.send('POST', '/tokens', parseValue('{}'))).status, 403);
    return sendUntilLimited(403, () => viewer.send('POST', '/tokens', parseValue('{}')));
  }

  /**
   * Sends a request that should exceed the denial limit. The count may reset after this file has run for a minute, in
   * which case up to 60 more requests are needed.
   */
  async function sendUntilLimited(
    status: number,
    send: () => Promise<ApiClientResponse>,
  ): Promise<ApiClientResponse> {
    let response = await send();
    for (let i = 0; i < 60 && response.status === status && performance.now() > 60_000; i += 1)
      response = await send();
    return response;
  }

  async function changeSecret(): Promise<ApiClientResponse> {
    const list = toPlainBody(await sendRaw('POST', '/pillars/list', '{"name":"sealed"}')) as {
      items: { pid: string; etag: string }[];
    };
    const [secret] = list.items;
    return sendRaw('PUT', `/pillars/${secret?.pid}`, '{"value":"y"}', { 'if-match': String(secret?.etag) });
  }

  /**
   * Adds a collection below the deepest allowed level. The tree is built in advance, before the test reads the tick.
   */
  async function exceedTreeDepth(): Promise<ApiClientResponse> {
    return sendRaw(
      'POST',
      '/collections',
      `{"id":"d33","name":"d","parent_id":"d${LIMITS.collectionDepth}"}`,
    );
  }

  function sendOverSocket(text: string): Promise<ApiClientResponse> {
    const { hostname, port } = new URL(world.api.url);
    return new Promise((resolve, reject) => {
      const socket = connect(Number(port), hostname, () => socket.write(text));
      let response = '';
      socket.on('data', (chunk) => {
        response += chunk.toString();
      });
      socket.on('error', reject);
      socket.on('close', () => {
        const [head = '', body = ''] = response.split('\r\n\r\n');
        const headers = new Headers(
          head
            .split('\r\n')
            .slice(1)
            .map((line) => line.split(/: (.*)/su).slice(0, 2) as [string, string]),
        );
        resolve({ status: Number(head.split(' ')[1]), headers, value: parseValue(body) });
      });
    });
  }

  test('builds a collection tree of the maximum depth', async () => {
    for (let level = 4; level <= LIMITS.collectionDepth; level += 1) {
      const parent = level === 4 ? 'c3' : `d${level - 1}`;
      const created = await sendRaw(
        'POST',
        '/collections',
        `{"id":"d${level}","name":"d","parent_id":"${parent}"}`,
      );
      assert.equal(created.status, 201);
    }
  });

  for (const [index, { row, status, code, field, send }] of CASES.entries()) {
    test(`${index + 1}. ${row}`, async () => {
      const before = await readTick();
      const response = await send();
      if (code !== undefined) assertProblem(response, status, code, field);
      assert.equal(response.status, status);
      assert.equal(await readTick(), before, 'something was changed');
    });
  }

  test('a page past the end is empty and has no next cursor', async () => {
    const cursor = Buffer.from('c1:zzzz').toString('base64url');
    const response = await sendRaw('POST', '/pillars/list', `{"cursor":"${cursor}"}`);
    assert.deepEqual(toPlainBody(response), { items: [], next_cursor: null });
  });

  test('a JSON error reports its position', async () => {
    const response = await create('{"tgt_type":"root",\n "name":"a", "name":"b"}');
    assertProblem(response, 400, 'bad_request');
    assert.deepEqual(toPlainBody(response).position, { offset: 33, line: 2, column: 14 });
  });

  test('error messages are actionable', async () => {
    const readDetail = async (response: Promise<ApiClientResponse>) => toPlainBody(await response).detail;
    const postAndReadDetail = (url: string, body: string) => readDetail(sendRaw('POST', url, body));
    assert.deepEqual(
      [
        await postAndReadDetail('/masters', '{"id":"m9","token_lifetime_s":59}'),
        await postAndReadDetail('/pillars/list', '{"limit":501}'),
        await postAndReadDetail('/pillars', '{"tgt_type":"root","value":1}'),
        await postAndReadDetail('/pillars', '{"tgt_type":"rooot","name":7,"value":1}'),
        await postAndReadDetail('/pillars', '{"tgt_type":"root","name":"v","value":1,"extra":1}'),
        await postAndReadDetail('/collections', '[]'),
        await readDetail(sendRaw('GET', '/explain?master=m1')),
        await readDetail(sendRaw('GET', '/masters?limit=abc')),
        await postAndReadDetail('/tasks/templates', '{"id":"../x","name":"x","schema":{}}'),
        await postAndReadDetail('/pillars/search', '{"since":"2026-02-30T00:00:00Z"}'),
        await postAndReadDetail('/pillars/p1/move', '{"tgt_type":"task","tgt_id":"t1"}'),
      ],
      [
        'token_lifetime_s: must be from 60 to 316224000',
        'limit: must be from 1 to 500',
        'name: is missing',
        'tgt_type: must be "root", "collection", "minion", "task" or "task_tpl"; name: must be text',
        'unknown field "extra"',
        'must be an object',
        'minion_id: is missing',
        'limit: must be 1–500',
        'id: task template id contains a slash',
        'since: there is no such time',
        'tgt_type: must be "root", "collection" or "minion"; pillars cannot be moved to tasks or templates, which are checked against a schema',
      ],
    );
  });

  test('errors never echo a value', async () => {
    const canary = 'canary-7f3a';
    const bodies = [
      `{"tgt_type":"root","name":"kept","value":"${canary}"}`,
      `{"tgt_type":"root","name":"v","value":{"$enc":"${canary}"},"is_secret":true}`,
      `{"tgt_type":"root","name":"v","value":"${canary}`,
      `{"tgt_type":"${canary}","name":"v","value":1}`,
    ];
    for (const body of bodies) {
      const response = await create(body);
      assert.ok(response.status >= 400);
      assert.doesNotMatch(JSON.stringify(toPlainBody(response)), new RegExp(canary, 'u'));
    }
  });

  async function readTick(): Promise<number> {
    const emptyQuery = { since: undefined, scopes: [], collections: false, masters: [], minions: [] };
    return (await reader.snapshot(emptyQuery)).clock.tick;
  }
});

/** Returns a copy of an encrypted value with one character of its ciphertext changed. */
function corruptCiphertext(sealed: Value): Value {
  const copy = structuredClone(sealed) as { $enc: { ct_b64: string } };
  const { ct_b64: text } = copy.$enc;
  copy.$enc.ct_b64 = (text.startsWith('A') ? 'B' : 'A') + text.slice(1);
  return copy as unknown as Value;
}
