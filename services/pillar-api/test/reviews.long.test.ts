import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { startApiWorld } from '@colonnade/test-support/pillar-api/harness';
import { assertRefused, IF_ABSENT, sendAs, sendOk } from '@colonnade/test-support/pillar-api/review-requests';

const world = await startApiWorld();
after(() => world[Symbol.asyncDispose]());
const admin = { url: world.api.url, token: world.adminToken };

test('reviews are on from the start, and cannot be turned off', async () => {
  assert.equal((await sendOk(admin, 'GET /review')).enabled, true);
  assert.equal((await sendOk(admin, 'PUT /review', { enabled: true })).enabled, true);
  assertRefused(await sendAs(admin, 'PUT /review', { enabled: false }), 409, /always on/u);
});

test("an import's first schema checks the pillars that come before it in the file", async () => {
  await sendOk(admin, 'POST /masters', { id: 'east' });
  await sendOk(admin, 'PUT /masters/east/minions/web-1', { collections: [] }, IF_ABSENT);
  const importPort = async (port: unknown) => {
    const schema = { required: ['constructor'], properties: { constructor: { type: 'integer' } } };
    const records = [
      { kind: 'pillar', tgt_type: 'root', name: 'app', value: { constructor: port } },
      { kind: 'schema', name: 'app', required: true, schema },
    ];
    const response = await fetch(new URL('/import', admin.url), {
      method: 'POST',
      headers: { authorization: `Bearer ${admin.token}`, 'content-type': 'application/x-ndjson' },
      body: records.map((record) => `${JSON.stringify(record)}\n`).join(''),
    });
    return `${response.status} ${await response.text()}`;
  };
  assert.match(await importPort('http'), /^4\d\d .*app:constructor.*nothing was imported/u);
  assert.match(await importPort(80), /^200 /u);
});
