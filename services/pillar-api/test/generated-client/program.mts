// The test type-checks and runs this program next to the types that openapi-typescript generates.
import assert from 'node:assert/strict';
import createClient from 'openapi-fetch';
import type { components, paths } from './colonnade.d.ts';

type Schemas = components['schemas'];

const connect = (token?: string) =>
  createClient<paths>({ baseUrl: process.env.COLONNADE_URL, headers: { authorization: `Bearer ${token}` } });

async function readData<T>(request: Promise<{ data?: T; error?: Schemas['Problem'] }>): Promise<T> {
  const { data, error } = await request;
  return data ?? assert.fail(error?.detail ?? 'the response has no body');
}

const admin = connect(process.env.TOKEN);
const created = await readData(admin.POST('/pillars', { body: { tgt_type: 'root', name: 'motd', value: 'hello' } }));
assert.ok('pid' in created, 'the write became a proposal');
const pillar: Schemas['Pillar'] = created;
assert.deepEqual((await readData(admin.POST('/pillars/search', { body: { name: 'motd' } }))).items, [pillar]);

// @ts-expect-error: there is no such target type.
const refused = await admin.POST('/pillars', { body: { tgt_type: 'planet', name: 'motd', value: 1 } });
assert.equal(refused.error?.field, 'tgt_type');

const rule: Schemas['Rule'] = { all: [{ not: { any: [{ field: 'os.name', op: 'eq', value: 'Debian' }] } }] };
await readData(admin.POST('/collections', { body: { id: 'web', name: 'Web' } }));
const params = { path: { id: 'web' }, header: { 'If-Match': '*' } };
await readData(admin.PUT('/collections/{id}/rule', { params, body: rule }));
const collections = await readData(admin.GET('/collections', { params: { query: { limit: 1 } } }));
assert.deepEqual(collections.items[0].rule, rule);

const shop = connect((await readData(connect(process.env.KEY).POST('/identity/token'))).token);
const type = 'order.placed';
const short = await readData(shop.POST('/events', { body: { id: 'short', type, data: { total: 42 } } }));
assert.equal(short.duplicate, false);

const body: Schemas['CloudEvent'] = { specversion: '1.0', id: 'structured', source: '/eu', type, region: 'west' };
await readData(shop.POST('/events', { body, headers: { 'content-type': 'application/cloudevents+json' } }));
const batch = await readData(
  shop.POST('/events', {
    body: [body, { ...body, id: 'batched' }],
    headers: { 'content-type': 'application/cloudevents-batch+json' },
  }),
);
assert.deepEqual(batch.items?.map(({ duplicate }) => duplicate), [true, false]);
await readData(
  shop.POST('/events', {
    params: { header: { 'ce-specversion': '1.0', 'ce-id': 'binary', 'ce-source': '/eu', 'ce-type': type } },
    body: 'bytes',
    bodySerializer: (bytes) => bytes,
    headers: { 'content-type': 'application/octet-stream' },
  }),
);

const events = new Map<string, Schemas['Event']>();
while (events.size < 4) {
  const { items } = await readData(shop.POST('/events/next', { body: { wait_s: 30 } }));
  assert.equal(items[0].event.type, type);
  for (const { event } of items) events.set(event.id, event);
  await shop.POST('/events/ack', { body: { receipts: items.map(({ receipt }) => receipt) } });
}
assert.deepEqual(events.get('short')?.data, { total: 42 });
assert.equal(events.get('batched')?.region, 'west');
assert.equal(events.get('binary')?.data_base64, btoa('bytes'));
console.log(...[...events.keys()].sort());
