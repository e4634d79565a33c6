import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BULK_MEDIA_TYPES, minionEnv } from '@colonnade/contracts';
import { openEstateReader } from '@colonnade/estate-store';
import { isSoakTest } from '@colonnade/test-support/generated-cases';
import { sendPlain, startApiWorld } from '@colonnade/test-support/pillar-api/harness';
import { waitFor } from '@colonnade/test-support/wait-for';

const MINIONS = isSoakTest ? 10_000 : 800;

test(`each of ${MINIONS} minions gets exactly one value when pillar-api is killed while generating them`, async () => {
  await using world = await startApiWorld();
  await sendPlain(world.admin, 'POST', '/masters', { id: 'east' });
  const ids = Array.from({ length: MINIONS }, (_, i) => `web-${String(i).padStart(5, '0')}`);
  const lines = ids.map(
    (id) => `${JSON.stringify({ kind: 'minion', master: 'east', id, collections: [] })}\n`,
  );
  const imported = await world.admin.stream('POST', '/import?format=json', {
    body: new Blob(lines).stream(),
    headers: { 'content-type': BULK_MEDIA_TYPES.json },
  });
  assert.equal(imported.status, 200, await imported.text());
  await using reader = await openEstateReader({ kind: 'sqlite', path: world.storePath });
  const readPillars = async (minionIds: readonly string[]) => {
    const scopes = minionIds.map((id) => minionEnv(id, 'east'));
    const snapshot = await reader.snapshot({
      since: undefined,
      scopes,
      collections: false,
      masters: [],
      minions: [],
    });
    return scopes.flatMap((scope) => snapshot.scopes.get(scope) ?? []);
  };

  const outline = { '!generate': { type: 'password', per: 'minion' } };
  await sendPlain(world.admin, 'POST', '/pillars', { tgt_type: 'root', name: 'agent', outline });
  await waitFor('the first batch', async () => (await readPillars(ids.slice(0, 1))).length > 0, {
    everyMs: 5,
  });
  await world.api.kill('SIGKILL');
  const earlyPillars = await readPillars(ids);
  await Promise.all([world.api.restart(), world.startApi()]);
  await waitFor('the last batch', async () => (await readPillars(ids.slice(-1))).length > 0, {
    limitMs: 300_000,
  });

  const allPillars = await readPillars(ids);
  assert.deepEqual(
    allPillars.map(({ tgtId }) => tgtId),
    ids,
  );
  assert.deepEqual(allPillars.slice(0, earlyPillars.length), earlyPillars);
  assert.ok(allPillars.every(({ createdAtMs, updatedAtMs }) => createdAtMs === updatedAtMs));
});
