import assert from 'node:assert/strict';
import path from 'node:path';
import { test } from 'node:test';
import { createApiClient } from '@colonnade/embedded';
import {
  assertProblem,
  sendPlain,
  startApiWorld,
  toPlainBody,
} from '@colonnade/test-support/pillar-api/harness';
import { installRelease, RELEASES } from '@colonnade/test-support/releases';
import { waitFor } from '@colonnade/test-support/wait-for';

const release = await installRelease(RELEASES['0.3']);
const main = path.join(release, 'services/pillar-api/src/main.ts');

test('newer markers and operators wait for the upgrade, and release 0.3 fails on them', {
  timeout: 300_000,
}, async () => {
  await using world = await startApiWorld();
  const rule = { not: { field: 'minion_id', op: 'glob', pattern: 'test-*' } };
  const pillar = { tgt_type: 'root', name: 'app', outline: { port: { '!remove': null } } };
  await sendPlain(world.admin, 'POST', '/masters', { id: 'm1' });
  const created = await sendPlain(world.admin, 'POST', '/collections', { id: 'real', name: 'real' });
  const setRule = () =>
    sendPlain(world.admin, 'PUT', '/collections/real/rule', rule, {
      'if-match': created.headers.get('etag') ?? '',
    });

  const running = await world.startApi({}, main);
  for (const refused of [await setRule(), await sendPlain(world.admin, 'POST', '/pillars', pillar)]) {
    assertProblem(refused, 409, 'conflict');
    assert.match(
      String(toPlainBody(refused).detail),
      /1 process of an earlier release cannot read .*: pillar-api/u,
    );
  }
  for (const record of [
    { kind: 'pillar', ...pillar },
    { kind: 'collection', id: 'new', name: 'new', rule },
  ]) {
    const imported = await fetch(new URL('/import', world.api.url), {
      method: 'POST',
      headers: { authorization: `Bearer ${world.adminToken}`, 'content-type': 'application/x-ndjson' },
      body: JSON.stringify(record),
    });
    assert.match(await imported.text(), /an earlier release cannot read/u);
    assert.equal(imported.status, 409);
  }
  await running.kill('SIGTERM');
  await waitFor('the rule', async () => (await setRule()).status === 200);
  const stored = await sendPlain(world.admin, 'POST', '/pillars', pillar);
  assert.equal(stored.status, 201);

  const old = createApiClient((await world.startApi({}, main)).url, world.adminToken);
  const minion = await sendPlain(
    old,
    'PUT',
    '/masters/m1/minions/web-1',
    { collections: [] },
    { 'if-none-match': '*' },
  );
  assert.ok(minion.status >= 400);
  assert.equal((await world.admin.send('GET', '/masters/m1/minions/web-1')).status, 404);
  const { readOutline, joinOutline } = await import(path.join(release, 'packages/contracts/src/index.ts'));
  const value = joinOutline({ $enc: {} }, { value: pillar.outline, hidden: false });
  assert.throws(() => readOutline(value), /a stored outline cannot be read/u);
});
