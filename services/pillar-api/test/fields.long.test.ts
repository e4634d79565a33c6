// A field that is added to a record must survive the writers that rebuild it, or be listed here as left behind.
import assert from 'node:assert/strict';
import path from 'node:path';
import { after, test } from 'node:test';
import { openSqliteStore } from '@colonnade/estate-store';
import {
  FULL_RECORDS,
  type FullRecords,
  readFullRecords,
  writeFullRecords,
} from '@colonnade/test-support/estate-store/full-records';
import { startApiWorld } from '@colonnade/test-support/pillar-api/harness';
import { type ApiUser, IF_MATCH_ANY, sendOk } from '@colonnade/test-support/pillar-api/review-requests';

type Fields = { [T in keyof FullRecords]?: readonly (keyof FullRecords[T])[] };

const STAMP_FIELDS = ['createdBy', 'updatedBy', 'createdAtMs', 'updatedAtMs'] as const;
/** The kinds of records that an export has, each with the fields that it leaves behind. */
const NOT_EXPORTED: Fields = {
  collections: [],
  masters: ['tokenIds'],
  minions: ['registeredBy'],
  inventories: ['receivedBy', 'receivedAtMs'],
  templates: STAMP_FIELDS,
  tasks: STAMP_FIELDS,
  // A subscription is exported, but importing it needs an exchange, which this test doesn't start.
  services: ['enrolmentIds', 'subscription', 'createdAtMs'],
  schemas: ['updatedBy', 'updatedAtMs'],
};
/** The same for a repository's files. */
const NOT_PULLED: Fields = {
  collections: ['owner'],
  minions: ['registeredBy'],
  schemas: ['updatedBy', 'updatedAtMs'],
};

const world = await startApiWorld();
const stack = new AsyncDisposableStack();
stack.use(world);
after(() => stack.disposeAsync());

const source = { url: world.api.url, token: world.adminToken };
const store = stack.use(await openSqliteStore({ path: world.storePath }));
await writeFullRecords(store);

async function openEmpty(file: string, user: ApiUser) {
  const emptyStore = stack.use(await openSqliteStore({ path: file }));
  return { user, store: emptyStore };
}

async function transfer({ url, token }: ApiUser, route: string, body?: string): Promise<string> {
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/x-ndjson' };
  const response = await fetch(new URL(route, url), { headers, ...(body && { method: 'POST', body }) });
  const text = await response.text();
  assert.equal(response.status, 200, text);
  return text;
}

function assertFieldsPreserved(actual: FullRecords, omittedFields: Fields): void {
  for (const [table, names] of Object.entries(omittedFields) as [keyof FullRecords, readonly string[]][]) {
    const pickPreservedFields = (record: object) =>
      Object.entries(record).filter(([name]) => !names.includes(name));
    assert.deepEqual(pickPreservedFields(actual[table]), pickPreservedFields(FULL_RECORDS[table]), table);
  }
}

test('an export and an import keep every field', async () => {
  const file = path.join(world.dir, 'imported.sqlite');
  const { url } = await world.startApi({ STORE_PATH: file });
  const empty = await openEmpty(file, { url, token: world.adminToken });
  const exported = await transfer(source, '/export?format=json');
  const subscription = '"subscription":{"events":["pillar.created"]},';
  assert.ok(exported.includes(subscription));
  await transfer(empty.user, '/import?format=json', exported.replace(subscription, ''));
  assertFieldsPreserved(await readFullRecords(empty.store), NOT_EXPORTED);
});

test('a pull and an apply keep every field', async () => {
  // An empty store beside the source's keys would count as lost data, so this is a separate installation.
  const other = stack.use(await startApiWorld());
  const empty = await openEmpty(other.storePath, { url: other.api.url, token: other.adminToken });
  await sendOk(empty.user, 'POST /masters', { id: 'east' });
  await sendOk(empty.user, 'POST /inventories', { master: 'east', minion_id: 'web-1', hostname: 'web-1' });
  await sendOk(empty.user, 'POST /repositories', { id: 'main', owns: [{ kind: 'all' }] });
  const [, ...records] = (await transfer(source, '/estate-files')).trim().split('\n');
  const [pulled = ''] = (await transfer(empty.user, '/estate-files')).split('\n');
  const { seen } = JSON.parse(pulled);
  const head = { kind: 'head', records: records.length, seen, repository: 'main', commit: 'b'.repeat(40) };
  await transfer(empty.user, '/estate-files/apply', [JSON.stringify(head), ...records].join('\n'));
  assertFieldsPreserved(await readFullRecords(empty.store), NOT_PULLED);
});

test('changing one field by an import, and back by a request, keeps the others', async () => {
  const changes = [
    { kind: 'collection', id: 'web', name: 'Other', parent_id: 'top' },
    { kind: 'master', id: 'east', envs: [] },
    { kind: 'minion', master: 'east', id: 'web-1', collections: [] },
    { kind: 'service', id: 'shop', types: [] },
    { kind: 'template', id: 'deploy', name: 'Other', schema: { type: 'object' } },
  ];
  await transfer(source, '/import?format=json', changes.map((change) => JSON.stringify(change)).join('\n'));
  await sendOk(source, 'PATCH /collections/web', { name: 'Web' }, IF_MATCH_ANY);
  await sendOk(source, 'PUT /masters/east', { envs: ['test'], on_unknown_minion: 'refuse' }, IF_MATCH_ANY);
  await sendOk(source, 'PUT /masters/east/minions/web-1', { collections: ['top'] }, IF_MATCH_ANY);
  await sendOk(source, 'PUT /services/shop', { types: [{ type: 'order.placed' }] }, IF_MATCH_ANY);
  await sendOk(
    source,
    'PUT /tasks/templates/deploy',
    { name: 'Deploy', schema: { type: 'object' } },
    IF_MATCH_ANY,
  );
  await sendOk(source, 'PUT /repositories/main', { owns: [{ kind: 'all' }] }, IF_MATCH_ANY);
  assertFieldsPreserved(await readFullRecords(store), {
    collections: [],
    masters: [],
    minions: [],
    services: [],
    repositories: [],
    templates: ['updatedBy', 'updatedAtMs'],
  });
});
