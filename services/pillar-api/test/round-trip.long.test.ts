import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { after, before, describe, test } from 'node:test';
import { skipWithoutMongo, startTestMongo } from '@colonnade/test-support/mongo';
import {
  type ApiWorld,
  sendPlain,
  startApiWorld,
  toPlainBody,
} from '@colonnade/test-support/pillar-api/harness';
import { fromPlain, parseValue, stringifyCanonical, toPlain, type Value } from '@colonnade/value';
import { inProcess } from './in-process.ts';

/** Exporting an estate and importing it into an empty one must reproduce the estate, on every store. */

const FORMATS = { yaml: 'application/yaml', json: 'application/x-ndjson' } as const;
type Format = keyof typeof FORMATS;
/** Both estates need the same key, so that encrypted values can be decrypted after the import. */
const kmsEnv = { PILLARS_KEK_B64: randomBytes(32).toString('base64') };
const SCHEMA = parseValue(
  '{"type":"object","properties":{"port":{"type":"integer","maximum":9223372036854775807},"token":{"type":"string"},"ratio":{"minimum":0.0}}}',
);
const MAPPING = '{"zeta":1,"22":2,"*":3,"alpha":{"b":1,"a":2}}';
/** Strings that YAML, JSON or a database is known to misinterpret. */
const TRICKY_STRINGS = [
  '1',
  '1.0',
  '-0.0',
  '9223372036854775807',
  '-9223372036854775808',
  '5e-324',
  'true',
  'null',
  '[]',
  '{}',
  '""',
  '"0644"',
  '"yes"',
  '"y"',
  '"12e45678"',
  '"2024-01-01"',
  '"="',
  '"<<"',
  '"~"',
  '"1:30"',
  '"0x1F"',
  '"- a"',
  '"a: b"',
  '"#x"',
  '" lead"',
  '"trail "',
  '"a\\nb\\n"',
  '"---"',
  '"...\\n---\\n"',
  '"\\u0000\\u0085\\u2028é😀"',
  '"{{ jinja }}"',
  '"*a"',
  '"&a"',
  '"!x"',
  '"%d"',
  '"@a"',
  '"|"',
  '">"',
  '"\\t"',
  MAPPING,
  '{"80":"x","yes":1,"<<":{"a":1},"__proto__":{"b":2},"a.b":1,"$x":[1.5,{"c":null}],"":"","=":"=","~":[]}',
];

async function send(world: ApiWorld, method: string, path: string, body?: string, format: Format = 'yaml') {
  const response = await fetch(new URL(path, world.api.url), {
    method,
    headers: { authorization: `Bearer ${world.adminToken}`, 'content-type': FORMATS[format] },
    ...(body === undefined ? {} : { body }),
  });
  const text = await response.text();
  assert.equal(response.status, 200, text);
  return text;
}

/** Returns an export without the fields that say when it was made. */
async function exportEstate(world: ApiWorld, format: Format): Promise<string> {
  const text = await send(world, 'GET', `/export?format=${format}`);
  const end = format === 'json' ? text.indexOf('\n') + 1 : text.indexOf('---\n', 3);
  assert.match(text.slice(0, end), /"?kind"?: ?"?estate/u);
  const begin = format === 'json' ? '{"kind":"estate","version":2}\n' : '---\nkind: estate\nversion: 2\n';
  return begin + text.slice(end);
}

const skip = await skipWithoutMongo();

type Counts = Record<string, { created: number; updated: number; unchanged: number }>;

async function importEstate(world: ApiWorld, text: string, format: Format): Promise<Counts> {
  const dryRun = toPlain(
    parseValue(await send(world, 'POST', '/import?dry_run=true', text, format)),
  ) as Record<string, unknown>;
  assert.deepEqual(dryRun.problems, []);
  const reportText = await send(world, 'POST', `/import?confirm=${dryRun.confirm}`, text, format);
  return (toPlain(parseValue(reportText)) as { counts: Counts }).counts;
}

async function expectSuccess(response: ReturnType<typeof sendPlain>): Promise<Record<string, unknown>> {
  const { status, value } = await response;
  assert.ok(
    status === 200 || status === 201,
    `${status} ${value === undefined ? '' : stringifyCanonical(value)}`,
  );
  return toPlain(value ?? null) as Record<string, unknown>;
}

/** Creates one record of every kind through its own endpoint. */
async function seedEstate(world: ApiWorld): Promise<void> {
  const { admin } = world;
  const post = (path: string, body: unknown) => expectSuccess(sendPlain(admin, 'POST', path, body));
  await post('/collections', { id: 'all', name: 'Everything: yes' });
  await post('/collections', { id: 'web', name: 'y', parent_id: 'all' });
  const etag = { 'if-match': (await admin.send('GET', '/collections/web')).headers.get('etag') ?? '' };
  const rule = { all: [{ field: 'roles', op: 'in', values: ['a', 'yes'] }] };
  await expectSuccess(sendPlain(admin, 'PUT', '/collections/web/rule', rule, etag));
  await post('/masters', { id: 'salt-a', envs: ['prod'], on_unknown_minion: 'refuse' });
  await post('/masters', { id: 'salt-b' });
  const ifNoneMatch = { 'if-none-match': '*' };
  for (const [id, collections] of [
    ['web-1', ['web', 'all']],
    ['007', []],
  ] as const) {
    await expectSuccess(
      sendPlain(admin, 'PUT', `/masters/salt-a/minions/${id}`, { collections }, ifNoneMatch),
    );
  }
  const facts = {
    hostname: 'web-1.example',
    os: { name: 'Debian', version: '12' },
    ips: ['192.0.2.1'],
    roles: ['a'],
  };
  await post('/inventories', { master: 'salt-a', minion_id: 'web-1', ...facts, properties: { cpus: 2 } });
  await post('/inventories', { master: 'salt-b', minion_id: 'waits', hostname: 'w' });
  const template = await admin.call('POST', '/tasks/templates', {
    id: 'deploy',
    name: 'no',
    schema: SCHEMA,
  } as Value);
  assert.equal(template.status, 201);
  await seedTasks(world);
  await seedServices(world);
  const web = { tgt_type: 'collection', collection_id: 'web' };
  const minion = { tgt_type: 'minion', master: 'salt-a', minion_id: 'web-1' };
  for (const [i, text] of TRICKY_STRINGS.entries()) {
    const body = {
      ...(fromPlain({ tgt_type: 'root', name: `nasty ${i}` }) as object),
      value: parseValue(text),
    };
    assert.equal((await admin.call('POST', '/pillars', body as Value)).status, 201, text);
  }
  for (const target of [{ tgt_type: 'root' }, web, minion]) {
    await post('/pillars', { ...target, name: 'yes', value: `of ${target.tgt_type}` });
    await post('/pillars', {
      ...target,
      name: 'password',
      value: `hunter2 ${target.tgt_type}`,
      is_secret: true,
    });
  }
}

async function seedServices({ admin }: ApiWorld): Promise<void> {
  const types = [{ type: 'order.placed', schema: SCHEMA }, { type: 'order.paid' }];
  assert.equal((await admin.call('POST', '/services', { id: 'shop', types } as Value)).status, 201);
  await expectSuccess(sendPlain(admin, 'POST', '/services', { id: 'mill', types: [] }));
  await expectSuccess(sendPlain(admin, 'POST', '/services/shop/enrolments'));
}

async function seedTasks(world: ApiWorld): Promise<void> {
  const { admin } = world;
  const task = {
    tpl_id: 'deploy',
    minions: [{ master: 'salt-a', minion_id: 'web-1' }],
    pillars: [
      { name: 'port', value: 8080 },
      { name: 'token', value: 'hunter2 task', is_secret: true },
    ],
  };
  const overridesByState: Record<string, object> = {
    created: { expires_in_s: 3600, save_as_defaults: true },
    running: { collections: ['web'] },
    succeeded: {},
    failed: {},
    cancelled: {},
  };
  for (const [state, extra] of Object.entries(overridesByState)) {
    const { id } = await expectSuccess(sendPlain(admin, 'POST', '/tasks', { ...task, ...extra }));
    if (state === 'created') continue;
    await expectSuccess(sendPlain(admin, 'POST', `/tasks/${id}/state`, { state }));
  }
  const editor = await world.createClient(['editor'], 'eve');
  const defaults = {
    pillars: [
      { name: 'port', value: 1 },
      { name: 'token', value: 'hunter2 eve', is_secret: true },
    ],
  };
  await expectSuccess(sendPlain(editor, 'PUT', '/tasks/template/deploy/defaults', defaults));
}

/** Returns every secret in an estate, decrypted and keyed by location. */
async function revealAllSecrets(world: ApiWorld): Promise<Record<string, unknown>> {
  const plaintexts: Record<string, unknown> = {};
  for (const tgt_type of ['root', 'collection', 'minion', 'task', 'task_tpl']) {
    const searchResult = toPlainBody(await sendPlain(world.admin, 'POST', '/pillars/search', { tgt_type }));
    for (const item of searchResult.items as {
      pid: string;
      pillarenv: string;
      name: string;
      is_secret: boolean;
    }[]) {
      if (!item.is_secret) continue;
      const { value } = toPlainBody(await sendPlain(world.admin, 'POST', `/pillars/${item.pid}/reveal`));
      plaintexts[`${item.pillarenv} ${item.name}`] = value;
    }
  }
  return plaintexts;
}

async function assertRoundTrip(sourceWorld: ApiWorld, targetWorld: ApiWorld, format: Format): Promise<void> {
  const text = await exportEstate(sourceWorld, format);
  const counts = await importEstate(targetWorld, text, format);
  const createdCounts = Object.fromEntries(
    Object.entries(counts).map(([kind, count]) => [kind, count.created]),
  );
  const others = {
    collections: 2,
    masters: 2,
    minions: 2,
    inventories: 2,
    templates: 1,
    tasks: 5,
    services: 2,
  };
  assert.deepEqual(createdCounts, { ...others, pillars: TRICKY_STRINGS.length + 6 + 10 + 4 });
  for (const exportFormat of ['yaml', 'json'] as const)
    assert.equal(
      await exportEstate(targetWorld, exportFormat),
      await exportEstate(sourceWorld, exportFormat),
    );
  const repeatCounts = await importEstate(targetWorld, text, format);
  for (const { created, updated } of Object.values(repeatCounts))
    assert.deepEqual([created, updated], [0, 0]);
  const secrets = await revealAllSecrets(sourceWorld);
  assert.equal(Object.keys(secrets).length, 3 + 5 + 2);
  assert.deepEqual(await revealAllSecrets(targetWorld), secrets);
  const pending = toPlainBody(await sendPlain(targetWorld.admin, 'GET', '/inventories?state=pending'));
  assert.deepEqual(
    (pending.items as { minion_id: string }[]).map(({ minion_id }) => minion_id),
    ['waits'],
  );
}

describe('an estate that is exported and imported', () => {
  let sourceWorld: ApiWorld;
  before(async () => {
    sourceWorld = await startApiWorld({ start: inProcess, kmsEnv });
    await seedEstate(sourceWorld);
  });
  after(() => sourceWorld?.[Symbol.asyncDispose]());

  test('contains everything except the plaintext of secrets', async () => {
    for (const format of ['yaml', 'json'] as const) {
      const text = await exportEstate(sourceWorld, format);
      assert.ok(!text.includes('hunter2'));
      assert.equal(text.match(/\$enc/gu)?.length, 10);
      const { enrolment_ids } = toPlainBody(await sendPlain(sourceWorld.admin, 'GET', '/services/shop'));
      for (const id of enrolment_ids as string[]) assert.ok(!text.includes(id));
    }
  });

  test('keeps the key order of mappings, and treats a different order as a change', async () => {
    const record = (value: string) =>
      `{"kind":"pillar","tgt_type":"root","name":"mapping","value":${value}}\n`;
    await using targetWorld = await startApiWorld({ start: inProcess, kmsEnv });
    assert.equal((await importEstate(targetWorld, record(MAPPING), 'json')).pillars?.created, 1);
    assert.ok((await exportEstate(targetWorld, 'json')).includes(`"value":${MAPPING}`));
    assert.match(
      await exportEstate(targetWorld, 'yaml'),
      /zeta: 1\n +"22": 2\n +"\*": 3\n +alpha:\n +b: 1\n +a: 2\n/u,
    );
    assert.equal(
      (await importEstate(targetWorld, await exportEstate(targetWorld, 'yaml'), 'yaml')).pillars?.unchanged,
      1,
    );
    const moved = MAPPING.replace('"b":1,"a":2', '"a":2,"b":1');
    assert.equal((await importEstate(targetWorld, record(moved), 'json')).pillars?.updated, 1);
    assert.ok((await exportEstate(targetWorld, 'json')).includes(`"value":${moved}`));
  });

  for (const format of ['yaml', 'json'] as const) {
    test(`as ${format}, from SQLite to SQLite`, async () => {
      await using targetWorld = await startApiWorld({ start: inProcess, kmsEnv });
      await assertRoundTrip(sourceWorld, targetWorld, format);
    });
  }

  test('from SQLite to MongoDB and back, and input that MongoDB cannot store is rejected while it is read', {
    skip,
  }, async () => {
    await using mongo = await startTestMongo();
    const [hosts, options = ''] = mongo.url.split('/?');
    const env = {
      MONGODB_IMPORT_MAX_MIB: '1',
      STORE_URL: `${hosts?.replace(/\/$/u, '')}/${mongo.freshDatabase()}?${options}`,
      ...(mongo.user === undefined ? {} : { STORE_USER: mongo.user }),
      ...(mongo.password === undefined ? {} : { STORE_PASSWORD: mongo.password }),
    };
    await using targetWorld = await startApiWorld({ start: inProcess, kmsEnv, env });
    const buildPillarLines = (count: number, value: string) =>
      Array.from({ length: count }, (_, i) =>
        JSON.stringify({ kind: 'pillar', tgt_type: 'root', name: `p${i}`, value: [value] }),
      ).join('\n');
    const manyPillars = buildPillarLines(520, '');
    for (const [path, body, line] of [
      ['/import?dry_run=true', manyPillars, 512],
      ['/import', manyPillars, 512],
      ['/import', buildPillarLines(21, 'x'.repeat(50_000)), 21],
    ] as const) {
      const headers = { authorization: `Bearer ${targetWorld.adminToken}`, 'content-type': FORMATS.json };
      const response = await fetch(new URL(path, targetWorld.api.url), { method: 'POST', headers, body });
      assert.match(await response.text(), new RegExp(`1 MiB at line ${line}\\..*IMPORT_MAX_MIB`, 'u'));
      assert.equal(response.status, 413);
    }
    await assertRoundTrip(sourceWorld, targetWorld, 'yaml');
    await using returnWorld = await startApiWorld({
      start: inProcess,
      kmsEnv,
      env: { MONGODB_IMPORT_MAX_MIB: '1' },
    });
    await assertRoundTrip(targetWorld, returnWorld, 'json');
    assert.equal((await importEstate(returnWorld, manyPillars, 'json')).pillars?.created, 520);
  });

  test("keeps an existing service's enrolments, and takes its types from the file", async () => {
    await using targetWorld = await startApiWorld({ start: inProcess, kmsEnv });
    await expectSuccess(sendPlain(targetWorld.admin, 'POST', '/services', { id: 'shop', types: [] }));
    const { id } = await expectSuccess(sendPlain(targetWorld.admin, 'POST', '/services/shop/enrolments'));
    const counts = await importEstate(targetWorld, await exportEstate(sourceWorld, 'yaml'), 'yaml');
    assert.deepEqual(counts.services, { created: 1, updated: 1, unchanged: 0 });
    const shop = toPlainBody(await sendPlain(targetWorld.admin, 'GET', '/services/shop'));
    assert.deepEqual(shop.enrolment_ids, [id]);
    assert.deepEqual(
      shop.types,
      toPlainBody(await sendPlain(sourceWorld.admin, 'GET', '/services/shop')).types,
    );
    assert.deepEqual(
      toPlainBody(await sendPlain(targetWorld.admin, 'GET', '/services/mill')).enrolment_ids,
      [],
    );
  });

  test('is rejected entirely if a secret cannot be decrypted because its key, location or kid differs', async () => {
    await using targetWorld = await startApiWorld({ start: inProcess });
    const text = await exportEstate(sourceWorld, 'json');
    const response = await fetch(new URL('/import', targetWorld.api.url), {
      method: 'POST',
      headers: { authorization: `Bearer ${targetWorld.adminToken}`, 'content-type': FORMATS.json },
      body: text,
    });
    const problem = await response.text();
    assert.equal(response.status, 422, problem);
    assert.match(problem, /line \d+.*nothing was imported/u);
    const empty = '{"kind":"estate","version":2}\n{"digest":"0-0","kind":"estate","records":0,"version":2}\n';
    assert.equal(await exportEstate(targetWorld, 'json'), empty);
  });
});
