import assert from 'node:assert/strict';
import { chmod, mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { decode, EVENTS_STREAM, LIMITS, zCloudEvent } from '@colonnade/contracts';
import { type ServiceProcess, startService } from '@colonnade/embedded';
import {
  type ApiWorld,
  assertProblem,
  readAuditRecords,
  readStream,
  requireEtag,
  sendPlain,
  startApiWorld,
  toPlainBody,
} from '@colonnade/test-support/pillar-api/harness';
import { waitFor } from '@colonnade/test-support/wait-for';
import { toPlain } from '@colonnade/value';
import { inProcess } from './in-process.ts';

const FACTS = {
  hostname: 'web-1.example',
  os: { name: 'Debian', version: '13', service_pack: '', string: 'Debian GNU/Linux 13 (trixie)' },
  ips: ['192.0.2.7', '2001:db8::7'],
  agent_type: 'salt',
  roles: ['web', 'cache'],
  properties: { rack: 7, load: 1.5 },
};

describe('the lifecycle of a minion', () => {
  let world: ApiWorld;
  before(async () => {
    world = await startApiWorld({ start: inProcess });
    assert.equal((await sendPlain(world.admin, 'POST', '/masters', { id: 'east' })).status, 201);
  });
  after(() => world[Symbol.asyncDispose]());

  const send = (id: string, facts: object = FACTS, client = world.admin) =>
    sendPlain(client, 'POST', '/inventories', { master: 'east', minion_id: id, ...facts });
  const fetchState = async (id: string) =>
    toPlainBody(await world.admin.send('GET', `/masters/east/minions/${id}/inventory`)).state;
  const register = (id: string) =>
    sendPlain(
      world.admin,
      'PUT',
      `/masters/east/minions/${id}`,
      { collections: [] },
      { 'if-none-match': '*' },
    );
  const remove = async (id: string, suffix = '') => {
    const url = `/masters/east/minions/${id}${suffix}`;
    const etag = requireEtag(await world.admin.send('GET', url));
    return world.admin.send('DELETE', url, undefined, { 'if-match': etag });
  };
  /** Returns the `type` and data of each event about a subject. */
  const readEvents = async (subject: string) => {
    const messages = await readStream(world.bus, EVENTS_STREAM);
    return messages
      .map(({ data }) => decode(zCloudEvent, data))
      .filter((event) => event.subject === subject)
      .map(({ type, data }) => ({ type, data: toPlain(data) as Record<string, unknown> }));
  };
  const readEventTypes = async (subject: string) => (await readEvents(subject)).map(({ type }) => type);

  test('with only_new, a registered minion keeps its inventory, or its lack of one', async () => {
    const sendOnlyNew = async (facts: object) => {
      const body = { master: 'east', minion_id: 'ssh-1', ...facts };
      return (await sendPlain(world.admin, 'POST', '/inventories?only_new=true', body)).status;
    };
    assert.deepEqual([await sendOnlyNew({}), await sendOnlyNew(FACTS)], [201, 200]);
    await register('ssh-1');
    assert.deepEqual([await sendOnlyNew({}), await sendOnlyNew(FACTS)], [409, 200]);
    assert.equal((await remove('ssh-1')).status, 204);
    assert.equal((await register('ssh-1')).status, 201);
    assert.equal(await sendOnlyNew(FACTS), 409);
    assert.equal((await remove('ssh-1')).status, 204);
  });

  test('goes from pending to accepted to deleted, and each step is an event with the inventory facts', async () => {
    const received = await send('web-1');
    assert.equal(received.status, 201);
    const { facts, state, minion_id, received_by } = toPlainBody(received);
    assert.deepEqual(
      { facts, state, minion_id, received_by },
      {
        facts: FACTS,
        state: 'pending',
        minion_id: 'web-1',
        received_by: 'bootstrap-admin',
      },
    );
    assert.equal((await world.admin.send('GET', '/masters/east/minions/web-1')).status, 404);
    assert.equal((await register('web-1')).status, 201);
    assert.equal(await fetchState('web-1'), 'accepted');
    assert.equal((await send('web-1', { hostname: 'new.example' })).status, 200);
    assert.equal((await remove('web-1')).status, 204);
    assert.equal((await world.admin.send('GET', '/masters/east/minions/web-1/inventory')).status, 404);
    const subject = '/masters/east/minions/web-1';
    const types = ['inventory-received', 'registered', 'inventory-received', 'deleted'];
    const events = await waitFor('the events', async () => {
      const matchingEvents = await readEvents(subject);
      return matchingEvents.length === types.length ? matchingEvents : undefined;
    });
    assert.deepEqual(
      events.map(({ type, data }) => [type, data.state, (data.facts as { hostname: string }).hostname]),
      [
        ['colonnade.minion.inventory-received.v1', 'pending', 'web-1.example'],
        ['colonnade.minion.registered.v1', undefined, 'web-1.example'],
        ['colonnade.minion.inventory-received.v1', 'accepted', 'new.example'],
        ['colonnade.minion.deleted.v1', undefined, 'new.example'],
      ],
    );
    assert.deepEqual(events[0]?.data.facts, {
      hostname: 'web-1.example',
      os_name: 'Debian',
      os_version: '13',
      os_service_pack: '',
      os_string: 'Debian GNU/Linux 13 (trixie)',
      ips: ['192.0.2.7', '2001:db8::7'],
      agent_type: 'salt',
      roles: ['web', 'cache'],
    });
  });

  test('a pending inventory can be listed and refused, but an accepted one is deleted only with its minion', async () => {
    await send('web-2');
    await send('web-3');
    await register('web-3');
    const pending = await world.admin.send('GET', '/inventories?master=east&state=pending');
    assert.deepEqual(
      (toPlainBody(pending).items as { minion_id: string }[]).map((inventory) => inventory.minion_id),
      ['web-2'],
    );
    assertProblem(await remove('web-3', '/inventory'), 409, 'conflict');
    assertProblem(
      await world.admin.send('DELETE', '/masters/east/minions/web-2/inventory'),
      428,
      'precondition_required',
    );
    assert.equal((await remove('web-2', '/inventory')).status, 204);
    await waitFor('the event', async () =>
      (await readEventTypes('/masters/east/minions/web-2')).includes('colonnade.minion.inventory-deleted.v1'),
    );
  });

  const invalidCases: readonly (readonly [string, object, RegExp])[] = [
    ['an unknown field', { ...FACTS, cpu: 1 }, /unknown field "cpu"/u],
    ['an address that is none', { ips: ['192.0.2.256'] }, /ips\.0: must be an IPv4 or IPv6 address/u],
    ['a role with a comma', { roles: ['a,b'] }, /roles\.0/u],
    ['a line break', { hostname: 'a\nb' }, /hostname contains a control character/u],
    ['a long text', { os: { string: 'x'.repeat(1025) } }, /os\.string is too long/u],
    ['too many addresses', { ips: Array.from({ length: 65 }, () => '192.0.2.1') }, /too many addresses/u],
  ];
  for (const [description, facts, message] of invalidCases) {
    test(`an inventory with ${description} is rejected, changes nothing, and produces an event`, async () => {
      const before = await readEventTypes('/inventories');
      const response = await send('bad', facts);
      assertProblem(response, 422, 'unprocessable');
      assert.match(String(toPlainBody(response).detail), message);
      assert.equal((await world.admin.send('GET', '/masters/east/minions/bad/inventory')).status, 404);
      const events = await waitFor('the event', async () => {
        const matchingEvents = await readEvents('/inventories');
        return matchingEvents.length > before.length ? matchingEvents : undefined;
      });
      const last = events.at(-1);
      assert.equal(last?.type, 'colonnade.minion.inventory-failed.v1');
      assert.deepEqual(JSON.parse(String(last?.data.inventory)), {
        master: 'east',
        minion_id: 'bad',
        ...facts,
      });
    });
  }

  /** Posts raw bytes, bypassing the client's JSON encoding. */
  const post = (
    body: string | Uint8Array<ArrayBuffer>,
    headers: Record<string, string> = {},
    token = world.adminToken,
  ) =>
    fetch(`${world.api.url}/inventories`, {
      method: 'POST',
      body,
      headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json', ...headers },
    });
  const readFailures = () => readEvents('/inventories');
  /** Returns the data of the event that a failed request produces. */
  const captureFailure = async (request: () => Promise<Response>, status: number) => {
    const before = (await readFailures()).length;
    const response = await request();
    assert.equal(response.status, status);
    const failure = await waitFor('the event', async () => {
      const allFailures = await readFailures();
      return allFailures.length > before ? allFailures : undefined;
    });
    assert.equal(failure.length, before + 1);
    const { detail } = (await response.json()) as { detail: string };
    return { ...failure.at(-1)?.data, detail } as { reason: string; inventory: string; detail: string };
  };

  const earlyRejections: readonly (readonly [
    string,
    string | Uint8Array<ArrayBuffer>,
    Record<string, string>,
    number,
    string,
  ])[] = [
    ['text that is no JSON', '{"master": "east",', {}, 400, '{"master": "east",'],
    ['bytes that are no UTF-8', new Uint8Array([0x22, 0xff, 0x22]), {}, 400, '"\ufffd"'],
    ['a key twice', '{"a": 1, "a": 2}', {}, 400, '{"a": 1, "a": 2}'],
    ['a number that cannot be kept', '{"a": 1e999}', {}, 422, '{"a": 1e999}'],
    ['nothing', '', {}, 400, ''],
    ['another media type', '<xml/>', { 'content-type': 'application/xml' }, 415, ''],
    ['no media type', new Uint8Array([0x7b, 0x7d]), { 'content-type': '' }, 415, ''],
    ['a body of an import', 'a: 1', { 'content-type': 'application/yaml' }, 415, ''],
    ['another charset', '{}', { 'content-type': 'application/json; charset=latin1' }, 415, '{}'],
    ['a content coding', '{}', { 'content-encoding': 'gzip' }, 415, '{}'],
    ['too much', `"${'x'.repeat(LIMITS.httpBodyBytes)}"`, {}, 413, ''],
  ];
  for (const [description, body, headers, status, expectedInventory] of earlyRejections) {
    test(`an inventory that is ${description} is rejected before its handler, but still produces an event`, async () => {
      const { inventory, reason, detail } = await captureFailure(() => post(body, headers), status);
      assert.equal(inventory, expectedInventory);
      assert.equal(reason, detail);
    });
  }

  test('an invalid query fails an inventory, and a name that is unsafe in an environment variable is left out of the reason', async () => {
    const url = `${world.api.url}/inventories?x=1`;
    const headers = { authorization: `Bearer ${world.adminToken}`, 'content-type': 'application/json' };
    const fullBody = '{"master":"east","minion_id":"q"}';
    await captureFailure(() => fetch(url, { method: 'POST', body: fullBody, headers }), 422);
    const body = JSON.stringify({ master: 'east', minion_id: 'q', ['a\0'.repeat(2000)]: 1 });
    const { reason, inventory } = await captureFailure(() => post(body), 422);
    assert.doesNotMatch(reason, /\p{Cc}/u);
    assert.ok(reason.length <= 1024);
    assert.deepEqual(JSON.parse(inventory), JSON.parse(body));
  });

  test('a request rejected before its handler is audited from the start, without its body', async () => {
    await captureFailure(() => post('{"secret":', { 'audit-id': 'refused-early' }), 400);
    const records = (await readAuditRecords(world.bus)).filter(({ auditID }) => auditID === 'refused-early');
    assert.deepEqual(
      records.map(({ stage, responseStatus, requestObject }) => [stage, responseStatus?.code, requestObject]),
      [
        ['RequestReceived', undefined, undefined],
        ['ResponseComplete', 400, undefined],
      ],
    );
  });

  test('a request without credentials or estate-wide permission produces no event', async () => {
    const before = (await readFailures()).length;
    assert.equal((await post('{', {}, 'col_0000000000000000_nobody')).status, 401);
    const { token: viewer } = await world.createToken(['viewer']);
    assert.equal((await post('{', {}, viewer)).status, 403);
    const scopedUser = { sub: 'part', scoped_roles: [{ role: 'editor', tgt_types: ['minion'] }] };
    const { token } = toPlainBody(await sendPlain(world.admin, 'POST', '/tokens', scopedUser)) as {
      token: string;
    };
    assert.equal((await post('{', {}, token)).status, 400);
    const { inventory } = await captureFailure(() => post('the last'), 400);
    assert.equal(inventory, 'the last');
    assert.equal((await readFailures()).length, before + 1);
  });

  test('over the per-minute limit, a caller gets the same response but no event is produced', async () => {
    const { token } = await world.createToken(['editor'], 'noisy');
    const maxPerMinute = LIMITS.failedInventoriesPerMinute;
    const before = (await readFailures()).length;
    const startMs = performance.now();
    // The limiter refills while the requests are being sent.
    const countRefilled = () => Math.floor(((performance.now() - startMs) / 60_000) * maxPerMinute);
    let sentCount = 0;
    for (; sentCount < maxPerMinute + 20 + countRefilled(); sentCount += 1)
      assert.equal((await post(`{ ${sentCount}`, {}, token)).status, 400);
    assert.equal((await post('of another caller')).status, 400);
    const matchingEvents = await waitFor('the last event', async () => {
      const allFailures = await readFailures();
      return allFailures.at(-1)?.data.inventory === 'of another caller' ? allFailures : undefined;
    });
    // Each token that the limiter regains in that time allows one more event.
    const count = matchingEvents.length - before - 1;
    assert.ok(count >= maxPerMinute && count < sentCount, `${count} of ${sentCount}`);
    const text = await (
      await fetch(`${world.api.url}/metrics`, { headers: { authorization: `Bearer ${world.adminToken}` } })
    ).text();
    assert.match(text, /colonnade_api_inventories_failed_total\{[^}]*outcome="suppressed"[^}]*\} [1-9]/u);
  });

  test('rejects an inventory for an unknown master, or from a caller without permission', async () => {
    const count = async () => (await readEventTypes('/inventories')).length;
    const before = await count();
    const unknown = { master: 'nowhere', minion_id: 'x' };
    const response = await sendPlain(world.admin, 'POST', '/inventories', unknown);
    assert.equal(toPlainBody(response).code, 'unknown_master');
    const scoped = await world.createScopedClient([{ role: 'editor', tgt_types: ['collection'] }]);
    assertProblem(await send('web-9', FACTS, scoped), 403, 'forbidden');
    assertProblem(await send('web-9', { bad: true }, scoped), 422, 'unprocessable');
    assertProblem(await send('last', { bad: true }), 422, 'unprocessable');
    await waitFor('the last event', async () => {
      const matchingEvents = await readEvents('/inventories');
      return String(matchingEvents.at(-1)?.data.inventory).includes('"last"');
    });
    assert.equal(await count(), before + 2, 'those of the admin, and no other');
  });
});

describe('a deletion', () => {
  let world: ApiWorld;
  let hooks: ServiceProcess;
  before(async () => {
    world = await startApiWorld({ start: inProcess, env: { DELETION_HOOKS: 'required' } });
    await sendPlain(world.admin, 'POST', '/masters', { id: 'east' });
  });
  after(async () => {
    await hooks?.[Symbol.asyncDispose]();
    await world[Symbol.asyncDispose]();
  });

  const url = '/masters/east/minions/web-1';
  const remove = async () => {
    const etag = requireEtag(await world.admin.send('GET', url));
    return world.admin.send('DELETE', url, undefined, { 'if-match': etag });
  };
  const writeHook = async (script: string) => {
    const file = path.join(world.dir, 'hooks.d', 'node-pre-deletion', '10-check');
    await mkdir(path.dirname(file), { recursive: true });
    await writeFile(file, `#!/bin/sh\n${script}\n`);
    await chmod(file, 0o755);
  };

  test('fails if hook-runner is unreachable', async () => {
    await sendPlain(world.admin, 'POST', '/inventories', { master: 'east', minion_id: 'web-1', ...FACTS });
    await sendPlain(world.admin, 'PUT', url, { collections: [] }, { 'if-none-match': '*' });
    assertProblem(await remove(), 503, 'unavailable');
    assert.equal((await world.admin.send('GET', url)).status, 200);
  });

  test('is refused with a reason if a hook objects, and succeeds otherwise', async () => {
    await writeHook(
      '[ "$RUDDER_NODE_HOSTNAME $RUDDER_NODE_ROLES" = "web-1.example web,cache" ] || exit 2\necho "web-1 serves traffic" >&2; exit 1',
    );
    hooks = await startService({
      name: 'hook-runner',
      portVariable: 'OPS_PORT',
      logFile: path.join(world.dir, 'hook-runner.log'),
      env: {
        HOOKS_DIR: path.join(world.dir, 'hooks.d'),
        HOOKS_STATE_DIR: path.join(world.dir, 'hooks'),
        NATS_URL: world.bus.nats.url,
        NATS_NKEY_SEED: world.bus.getNkeySeed('hook-runner'),
        OPS_HOST: '127.0.0.1',
        OPS_PORT: '0',
      },
    });
    const refused = await waitFor('an answer', async () => {
      const response = await remove();
      return response.status === 503 ? undefined : response;
    });
    assertProblem(refused, 409, 'conflict');
    const { detail, said } = toPlainBody(refused);
    assert.equal(detail, 'the hook 10-check refused the deletion (exit code 1)');
    assert.match(String(said), /web-1 serves traffic/u);
    assert.equal((await world.admin.send('GET', url)).status, 200);
    const renamed = await sendPlain(world.admin, 'POST', `${url}/move`, { id: 'web-9' }, { 'if-match': '*' });
    assert.equal(toPlainBody(renamed).detail, detail);
    await writeHook('exit 33');
    assert.equal((await remove()).status, 204);
    assert.equal((await world.admin.send('GET', url)).status, 404);
  });
});
