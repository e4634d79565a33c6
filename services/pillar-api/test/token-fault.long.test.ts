import assert from 'node:assert/strict';
import { readdir, readFile } from 'node:fs/promises';
import path from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { after, before, describe, test } from 'node:test';
import {
  type ApiWorld,
  assertProblem,
  sendPlain,
  startApiWorld,
} from '@colonnade/test-support/pillar-api/harness';
import { waitFor } from '@colonnade/test-support/wait-for';

describe('an API token that the store fails to save', () => {
  let world: ApiWorld;

  before(async () => {
    world = await startApiWorld();
  });
  after(() => world[Symbol.asyncDispose]());

  const getReadersDir = () => path.join(world.dir, 'kms', 'readers');
  const listReaders = async () =>
    new Set((await readdir(getReadersDir())).filter((name) => !name.startsWith('.')));
  const createToken = () => sendPlain(world.admin, 'POST', '/tokens', { sub: 'ann', roles: ['admin'] });
  /** Blocks all other writers while `work` runs. */
  const withStoreLocked = async (work: () => Promise<void>) => {
    const db = new DatabaseSync(world.storePath, { timeout: 30_000 });
    db.exec('BEGIN IMMEDIATE');
    try {
      await work();
    } finally {
      db.exec('ROLLBACK');
      db.close();
    }
  };

  test('is not registered with crypto-kms either', async () => {
    const before = await listReaders();
    await withStoreLocked(async () => assertProblem(await createToken(), 503, 'unavailable'));
    assert.deepEqual(await listReaders(), before);
    assert.equal((await createToken()).status, 201);
    assert.equal((await listReaders()).size, before.size + 1);
  });

  test('expires within a minute if pillar-api dies in between, so it never counts as a remaining admin', async () => {
    const before = await listReaders();
    const findAddedReader = async () => [...(await listReaders())].find((name) => !before.has(name));
    await withStoreLocked(async () => {
      const response = createToken().catch(() => undefined);
      await waitFor('the reader', async () => (await findAddedReader()) !== undefined);
      await world.api.kill('SIGKILL');
      await response;
    });
    const file = await readFile(path.join(getReadersDir(), (await findAddedReader()) ?? ''), 'utf8');
    const { expires_at_ms } = JSON.parse(file) as { expires_at_ms: number | null };
    assert.ok(expires_at_ms !== null && expires_at_ms <= Date.now() + 60_000, String(expires_at_ms));
    await world.api.restart();
  });

  test('a successfully created token has the requested expiration, in crypto-kms too', async () => {
    const before = await listReaders();
    const response = await sendPlain(world.admin, 'POST', '/tokens', {
      sub: 'bea',
      roles: ['admin'],
      expires_in_s: 3600,
    });
    assert.equal(response.status, 201);
    assert.equal((await createToken()).status, 201);
    const added = [...(await listReaders())].filter((name) => !before.has(name));
    const expiries = await Promise.all(
      added.map(
        async (name) => JSON.parse(await readFile(path.join(getReadersDir(), name), 'utf8')).expires_at_ms,
      ),
    );
    const [never, hour] = expiries.toSorted((a, b) => Number(a ?? 0) - Number(b ?? 0));
    assert.equal(never, null);
    assert.ok(Number(hour) > Date.now() + 3_500_000);
  });
});
