import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { DatabaseSync } from 'node:sqlite';
import { after, before, describe, test } from 'node:test';
import { openSqliteStore } from '@colonnade/estate-store';
import { getCaseCount } from '@colonnade/test-support/generated-cases';
import {
  type ApiWorld,
  sendPlain,
  startApiWorld,
  toPlainBody,
} from '@colonnade/test-support/pillar-api/harness';
import { waitFor } from '@colonnade/test-support/wait-for';

const PILLARS = getCaseCount(100_000);
const CHUNK_LINES = 500;
/** Padding that makes the body about 30 MB. As objects in memory, it would take three times as much. */
const PADDING = 'x'.repeat(200);
/** The limit on peak resident memory. The process alone takes a little over 100 MiB. */
const MAX_RSS_MIB = 450;
/** Without a cap, V8 collects garbage unpredictably and the peak varies by over 100 MiB. */
const HEAP_CAP = { NODE_OPTIONS: '--max-old-space-size=224' };

/** Yields one line per pillar, one in a hundred being a secret. Pauses at `gate` until it opens. */
async function* generateLines(gate?: { at: number; open: Promise<void> }): AsyncGenerator<Buffer> {
  for (let i = 0; i < PILLARS; i += CHUNK_LINES) {
    if (gate !== undefined && i >= gate.at) await gate.open;
    const chunk = Array.from({ length: CHUNK_LINES }, (_, offset) => {
      const secret = (i + offset) % 100 === 0 ? ',"is_secret":true' : '';
      return `{"kind":"pillar","tgt_type":"root","name":"n${i + offset}","value":"${i + offset} ${PADDING}"${secret}}\n`;
    });
    yield Buffer.from(chunk.join(''));
  }
}

function post(world: ApiWorld, body: AsyncIterable<Uint8Array>): Promise<Response> {
  return fetch(new URL('/import', world.api.url), {
    method: 'POST',
    headers: { authorization: `Bearer ${world.adminToken}`, 'content-type': 'application/x-ndjson' },
    body: ReadableStream.from(body) as never,
    duplex: 'half',
  } as RequestInit);
}

/** Counts rows by reading the SQLite file directly. */
function countRows(world: ApiWorld): { pillars: number; versions: number; staged: number; tick: number } {
  using db = new DatabaseSync(world.storePath, { readOnly: true, timeout: 5000 });
  const count = (sql: string) => Number((db.prepare(sql).get() as { n: number }).n);
  return {
    pillars: count('SELECT count(*) AS n FROM pillars'),
    versions: count('SELECT count(*) AS n FROM pillar_versions'),
    staged: count('SELECT count(*) AS n FROM import_rows'),
    tick: count('SELECT tick AS n FROM meta'),
  };
}

async function readPeakMib(pid: number): Promise<number> {
  const kib = /VmHWM:\s+(\d+) kB/u.exec(await readFile(`/proc/${pid}/status`, 'utf8'))?.[1];
  return Number(kib) / 1024;
}

/** @returns the status, if the response arrived before the kill */
async function killDuringRequest(world: ApiWorld, request: Promise<Response>): Promise<number | undefined> {
  await world.api.kill('SIGKILL');
  const response = await request.catch(() => undefined);
  await world.api.restart();
  return response?.status;
}

let world: ApiWorld;
before(async () => {
  // Leave room for one audit record per pillar, because nothing consumes the stream.
  world = await startApiWorld({ bus: { maxAuditBytes: 2 ** 28, maxFileBytes: 2 ** 30 }, env: HEAP_CAP });
});
after(() => world?.[Symbol.asyncDispose]());

describe(`an import of ${PILLARS} pillars`, () => {
  test('is all or nothing when killed, and uses bounded memory', {
    timeout: 600_000,
  }, async (t) => {
    const { tick } = countRows(world);

    // Kill it during staging.
    const never = Promise.withResolvers<void>();
    const first = post(world, generateLines({ at: PILLARS / 2, open: never.promise }));
    first.catch(() => undefined);
    await waitFor(
      'half of it to be staged',
      async () => countRows(world).staged >= PILLARS / 2 - CHUNK_LINES,
      {
        limitMs: 200_000,
      },
    );
    assert.equal(await killDuringRequest(world, first), undefined);
    const leftoverCounts = countRows(world);
    assert.deepEqual([leftoverCounts.pillars, leftoverCounts.versions, leftoverCounts.tick], [0, 0, tick]);
    const searchResult = toPlainBody(await sendPlain(world.admin, 'POST', '/pillars/search', {}));
    assert.deepEqual(searchResult.items, []);
    {
      await using store = await openSqliteStore({ path: world.storePath });
      assert.equal(await store.sweepImports(-60_000), 1);
    }
    assert.equal(countRows(world).staged, 0);

    // Kill it once everything is staged, which may be before, during or after the commit.
    const second = post(world, generateLines());
    second.catch(() => undefined);
    const isStaged = () => {
      const { staged, pillars } = countRows(world);
      return staged === PILLARS || pillars === PILLARS;
    };
    await waitFor('all of it to be staged', isStaged, { limitMs: 200_000 });
    const status = await killDuringRequest(world, second);
    const countsAfterKill = countRows(world);
    if (status !== undefined) assert.deepEqual([status, countsAfterKill.pillars], [200, PILLARS]);
    assert.ok(
      countsAfterKill.pillars === 0 || countsAfterKill.pillars === PILLARS,
      `${countsAfterKill.pillars} pillars`,
    );
    assert.deepEqual(
      [countsAfterKill.versions, countsAfterKill.tick],
      [countsAfterKill.pillars, countsAfterKill.pillars === 0 ? tick : tick + 1],
    );
    t.diagnostic(`killed at the switch: ${countsAfterKill.pillars} pillars`);

    // Finally, import without a kill, unless the killed import already went through.
    if (countsAfterKill.pillars > 0) return;
    const response = await post(world, generateLines());
    assert.equal(response.status, 200, await response.text());
    const finalCounts = countRows(world);
    assert.deepEqual(
      [finalCounts.pillars, finalCounts.versions, finalCounts.tick],
      [PILLARS, PILLARS, tick + 1],
    );
    const mib = await readPeakMib(world.api.pid);
    t.diagnostic(`peak of resident memory: ${Math.round(mib)} MiB`);
    assert.ok(mib < MAX_RSS_MIB, `${mib} MiB`);
    const raw = await readFile(world.storePath);
    assert.ok(!raw.includes(`"100 ${PADDING.slice(0, 100)}`), 'no plaintext of a secret is in the file');
  });
});

const FILE_PILLARS = getCaseCount(20_000);
const getCommit = (round: number) => String(round).repeat(40);
/**
 * Each round deletes half of the previous round's pillars, changes the other half, and creates as many as it deleted.
 */
const getFirstIndex = (round: number) => (round * FILE_PILLARS) / 2;

/** Applies the commit of a round to the environment `dev`. */
function apply(round: number, seen: number): Promise<Response> {
  const commits = { commit: getCommit(round), after: round === 0 ? undefined : getCommit(round - 1) };
  const head = {
    kind: 'head',
    records: FILE_PILLARS,
    repository: 'main',
    seen,
    max_deletions: FILE_PILLARS,
    ...commits,
  };
  const scope = { kind: 'env', id: 'dev' };
  const pillars = Array.from({ length: FILE_PILLARS }, (_, i) => {
    return { kind: 'pillar', scope, name: `f${getFirstIndex(round) + i}`, form: round, hidden: false };
  });
  return fetch(new URL('/estate-files/apply', world.api.url), {
    method: 'POST',
    headers: { authorization: `Bearer ${world.adminToken}`, 'content-type': 'application/x-ndjson' },
    body: [head, ...pillars].map((record) => `${JSON.stringify(record)}\n`).join(''),
  });
}

/** Reads the applied commit and its pillars directly from SQLite, as of one moment. */
function readAppliedState() {
  using db = new DatabaseSync(world.storePath, { readOnly: true, timeout: 5000 });
  const sql = `SELECT (SELECT applied_commit FROM repositories) AS "commit", count(*) AS pillars,
    min(substr(name, 2) + 0) AS first, group_concat(DISTINCT value) AS "values" FROM pillars WHERE pillarenv = 'dev'`;
  return { ...db.prepare(sql).get() };
}

test(`a killed apply of ${FILE_PILLARS} pillars leaves all or nothing, with its commit`, {
  timeout: 600_000,
}, async (t) => {
  const getExpectedState = (round: number) => ({
    commit: getCommit(round),
    pillars: FILE_PILLARS,
    first: getFirstIndex(round),
    values: String(round),
  });
  const repository = { id: 'main', owns: [{ kind: 'env', id: 'dev' }] };
  const seen = Number(toPlainBody(await sendPlain(world.admin, 'POST', '/repositories', repository)).clock);
  const finish = async (round: number) => {
    const response = await apply(round, seen);
    assert.equal(response.status, 200, await response.text());
    assert.deepEqual(readAppliedState(), getExpectedState(round));
  };
  await finish(0);

  // Kill it once after the first changes are staged, and again after all are staged, which may be before, during or
  // after the commit.
  for (const [round, staged] of [
    [1, 2],
    [2, 1.5 * FILE_PILLARS],
  ] as const) {
    {
      await using store = await openSqliteStore({ path: world.storePath });
      await store.sweepImports(-60_000);
    }
    const request = apply(round, seen);
    request.catch(() => undefined);
    const isDue = () => countRows(world).staged >= staged || readAppliedState().commit === getCommit(round);
    await waitFor(`${staged} staged changes`, isDue, { limitMs: 200_000, everyMs: 5 });
    const status = await killDuringRequest(world, request);
    const isApplied = status !== undefined || readAppliedState().commit === getCommit(round);
    assert.deepEqual(readAppliedState(), getExpectedState(isApplied ? round : round - 1));
    t.diagnostic(`killed with ${staged} staged changes: ${isApplied ? 'all' : 'nothing'}`);
    if (!isApplied) await finish(round);
  }
});
