import assert from 'node:assert/strict';
import { rm } from 'node:fs/promises';
import path from 'node:path';
import { after, before, test } from 'node:test';
import type { Bus } from '@colonnade/bus';
import { type ServiceProcess, startService } from '@colonnade/embedded';
import { buildAuditEvent, publishList, readIds } from '@colonnade/test-support/audit/sink';
import { runInProcess } from '@colonnade/test-support/cli/in-process';
import { type ApiWorld, startApiWorld, toPlainBody } from '@colonnade/test-support/pillar-api/harness';
import { REPO_ROOT } from '@colonnade/test-support/repo-root';
import { waitFor } from '@colonnade/test-support/wait-for';
import { fromPlain } from '@colonnade/value';
import { getLogFileNames } from '../../packages/audit-log/src/index.ts';
import { acquireFileLock } from '../../packages/service-kit/src/index.ts';
import { resolveReleaseProgram } from '../faults/cluster/replicas.ts';

type Log = 'first' | 'copy';
type Page = { ids: string[]; cursor: string | null };

const LONG_WAIT = { limitMs: 60_000 };
const startedAt = new Date().toISOString();
const resources = new AsyncDisposableStack();
const sinks = new Map<Log, ServiceProcess>();
/** Alice's records, newest first. */
const storedIds: string[] = [];
let world: ApiWorld;
let publisher: Bus;

before(async () => {
  // A busy machine must not look like a lost host.
  world = resources.use(
    await startApiWorld({ bus: { auditCopy: true }, env: { REQUEST_BUDGET_MS: '30000' } }),
  );
  publisher = await world.bus.connectAs('pillar-api');
  await Promise.all([startSink('first'), startSink('copy')]);
  await storeRecords();
});
after(() => resources.disposeAsync());

const getLogPath = (log: Log) => path.join(world.dir, log, 'audit.log');

async function startSink(log: Log): Promise<void> {
  await signal(log, 'SIGTERM');
  const sink = await startService({
    name: 'audit-sink',
    main: resolveReleaseProgram(REPO_ROOT, 'audit-sink'),
    portVariable: 'OPS_PORT',
    logFile: path.join(world.dir, `${log}.log`),
    env: {
      AUDIT_LOG_PATH: getLogPath(log),
      AUDIT_LOG_COPY: String(log === 'copy'),
      NATS_URL: world.bus.nats.url,
      NATS_NKEY_SEED: world.bus.getNkeySeed('audit-sink'),
    },
  });
  sinks.set(log, resources.use(sink));
}

async function signal(log: Log, name: NodeJS.Signals): Promise<void> {
  await sinks.get(log)?.kill(name);
}

/** Stores three messages of five records, so that pages of four end inside a message. */
async function storeRecords(logs: Iterable<Log> = sinks.keys()): Promise<void> {
  for (let message = 0; message < 3; message += 1) {
    const ids = Array.from({ length: 5 }, (_, i) => `record-${storedIds.length + i}`);
    await publishList(
      publisher,
      ids.map((id) => buildAuditEvent(id)),
    );
    storedIds.unshift(...ids.toReversed());
  }
  for (const log of logs) await waitUntilWritten(log, storedIds[0] ?? '');
}

function waitUntilWritten(log: Log, id: string) {
  return waitFor(
    `${id} in the ${log} log`,
    async () => (await readIds(getLogPath(log))).includes(id),
    LONG_WAIT,
  );
}

async function readPage(before?: Page): Promise<Page> {
  const cursor = before?.cursor ? `&cursor=${before.cursor}` : '';
  const page = toPlainBody(await world.admin.call('GET', `/audit?user=alice&limit=4${cursor}`));
  const ids = (page.items as { audit_id: string }[]).map(({ audit_id: id }) => id);
  return { ids: [...(before?.ids ?? []), ...ids], cursor: page.next_cursor as string | null };
}

/** Reads the remaining pages, and expects every record exactly once. */
async function assertFinishes(firstPage: Page): Promise<void> {
  let page = firstPage;
  while (page.cursor !== null && page.ids.length <= storedIds.length) page = await readPage(page);
  assert.deepEqual(page.ids, storedIds);
}

test('a search finishes without gaps or repeats when the first log stops responding, and then the copy does', async () => {
  const firstPage = await readPage();
  await signal('first', 'SIGSTOP');
  const nextPage = await readPage(firstPage).finally(() => signal('first', 'SIGCONT'));
  await signal('copy', 'SIGSTOP');
  await assertFinishes(nextPage).finally(() => signal('copy', 'SIGCONT'));
});

test('a search uses the copy while the first log is behind, and without the copy says how far it reaches', async () => {
  await signal('first', 'SIGTERM');
  {
    // An audit-sink that waits for the lock answers searches but writes nothing, like one with a full disk.
    using _lock = await acquireFileLock(
      getLogFileNames(getLogPath('first')).lock,
      AbortSignal.timeout(60_000),
      () => {},
    );
    await startSink('first');
    const stoppedAt = new Date().toISOString();
    await storeRecords(['copy']);
    await assertFinishes(await readPage());

    await signal('copy', 'SIGTERM');
    const completeUntil = String(toPlainBody(await world.admin.call('GET', '/audit?limit=1')).complete_until);
    assert.ok(completeUntil > startedAt && completeUntil <= stoppedAt, completeUntil);
    const env = { COLONNADE_URL: world.api.url, COLONNADE_TOKEN: world.adminToken };
    for (const args of [
      ['audit', 'list', '--limit', '1'],
      ['exposure', '--user', 'alice'],
    ]) {
      const { stdout, stderr } = await runInProcess(args, { env, cwd: world.dir });
      assert.ok((stdout + stderr).includes(`after ${completeUntil}`), stdout + stderr);
    }
  }
  await startSink('copy');
  await waitFor(
    'a complete answer',
    async () => !('complete_until' in toPlainBody(await world.admin.call('GET', '/audit?limit=1'))),
    LONG_WAIT,
  );
  await storeRecords();
});

test('earlier records are found while the first host is gone, and after it is replaced', async () => {
  const secret = { name: 'db_password', tgt_type: 'root', value: 'hunter2', is_secret: true };
  const { pid } = toPlainBody(await world.admin.call('POST', '/pillars', fromPlain(secret)));
  const bob = await world.createClient(['admin'], 'bob');
  await bob.call('POST', `/pillars/${pid}/reveal`);
  await storeRecords();
  const assertExposed = async () => {
    const exposure = JSON.stringify(toPlainBody(await world.admin.call('GET', '/exposure?user=bob')));
    assert.match(exposure, /db_password/u);
  };

  const firstPage = await readPage();
  await signal('first', 'SIGTERM');
  await rm(path.dirname(getLogPath('first')), { recursive: true });
  await assertFinishes(firstPage);
  await assertExposed();

  await startSink('first');
  await assertFinishes(firstPage);
  await storeRecords();
  assert.ok(!(await readIds(getLogPath('first'))).includes('record-0'));
  await assertFinishes(await readPage());
  await assertExposed();
  for (const query of ['limit=1', 'user=nobody', 'user=alice&limit=500'])
    assert.equal(toPlainBody(await world.admin.call('GET', `/audit?${query}`)).complete_since, undefined);
});

test('with the copy gone too, a search ends where the replaced log begins, and says so', async () => {
  await signal('copy', 'SIGKILL');
  const page = toPlainBody(await world.admin.call('GET', '/audit?limit=500'));
  assert.equal(page.next_cursor, null);
  assert.equal((page.items as { verb: string }[]).at(-1)?.verb, 'gap');
  assert.ok(String(page.complete_since) > startedAt && 'complete_since' in page);
});
