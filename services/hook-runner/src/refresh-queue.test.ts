import assert from 'node:assert/strict';
import { mkdir, readdir, utimes, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { describe, test } from 'node:test';
import { ColonnadeError } from '@colonnade/contracts';
import { createLogger, createMetrics } from '@colonnade/service-kit';
import { startJob } from '@colonnade/service-kit/jobs';
import { tempDir } from '@colonnade/test-support/temp';
import { type LeaderJobDeps, leaderJobs } from './jobs.ts';
import { getRefreshFolder, parseRefreshList } from './refresh-queue.ts';
import { createTelemetry } from './telemetry.ts';

test('parsing a list groups minions by master, removes duplicates and counts invalid lines', () => {
  const text =
    '# east/x\neast/web-1\nwest/web-1\neast/schön 2\neast/web-1\n\neast\n/web\nea st/web\neast/\neast/a/b\n';
  const { byMaster, invalidCount } = parseRefreshList(text);
  assert.deepEqual(
    [...byMaster],
    [
      ['east', ['web-1', 'schön 2']],
      ['west', ['web-1']],
    ],
  );
  assert.equal(invalidCount, 5);
});

describe('the queue', () => {
  /** Runs one round of the job on a queue that contains these files. */
  const runRound = async (
    files: Record<string, string>,
    onRequest: (request: { master: string; minions: string[] }) => void,
    keepMs = 60_000,
  ) => {
    await using dir = await tempDir('refresh');
    const folder = getRefreshFolder(dir.path);
    await mkdir(folder, { recursive: true });
    for (const [name, text] of Object.entries(files)) {
      await mkdir(path.dirname(path.join(folder, name)), { recursive: true });
      await writeFile(path.join(folder, name), text);
      if (name.startsWith('old')) await utimes(path.join(folder, name), 1, 1);
    }
    const logged: string[] = [];
    const logger = createLogger({
      service: 't',
      level: 'debug',
      destination: { write: (line) => logged.push(line) },
    });
    const bus = {
      request: async (_: unknown, request: unknown) => {
        onRequest(request as { master: string; minions: string[] });
        return { entry: '1-1' } as never;
      },
    };
    const telemetry = createTelemetry(logger, createMetrics('hook-runner'));
    const outcomes: string[] = [];
    const store = {
      recordRefresh: (list: string, outcome: string) => void outcomes.push(`${list} ${outcome}`),
      skippedRefreshes: new Map(),
      lookupRefreshes: new Map(),
    };
    const config = { stateDir: dir.path, refreshKeepMs: keepMs };
    const deps = {
      config,
      bus,
      store: { generations: store },
      runner: {},
      dateGuard: { trustedNowMs: Date.now },
      telemetry,
    } as unknown as LeaderJobDeps;
    await using job = startJob(leaderJobs(deps).sendRefreshes);
    await job.idle();
    return { left: await readdir(folder), logged: logged.join(''), noted: outcomes };
  };

  test('sends lists to their masters in order, at most 500 minions at a time, and skips a list that is being written', async () => {
    const requests: string[] = [];
    const longList = Array.from({ length: 501 }, (_, i) => `east/m-${i}\n`).join('');
    const { left } = await runRound(
      { b: longList, a: 'west/x\n', 'c.new': 'east/y\n' },
      ({ master, minions }) => requests.push(`${master} ${minions.length}`),
    );
    assert.deepEqual(requests, ['west 1', 'east 500', 'east 1']);
    assert.deepEqual(left, ['c.new']);
  });

  test('keeps a list that cannot be sent, and does not report it as delivered', async () => {
    const { left, logged } = await runRound({ a: 'east/x\n' }, () => {
      throw new ColonnadeError('redis_unavailable', 'away');
    });
    assert.deepEqual(left, ['a']);
    assert.match(logged, /cannot send a refresh/u);
    assert.doesNotMatch(logged, /refresh sent/u);
  });

  test('ignores entries that are not files, and a list that cannot be sent does not block later ones', async () => {
    const requests: string[] = [];
    const { left } = await runRound(
      { 'a/x': 'east/w\n', b: 'west/x\n', c: 'east/y\n' },
      ({ master, minions }) => {
        if (master === 'west') throw new ColonnadeError('bad_request', 'no');
        requests.push(...minions);
      },
    );
    assert.deepEqual(requests, ['y']);
    assert.deepEqual(left, ['a', 'b']);
  });

  test('drops a list that has waited too long, and logs it', async () => {
    const requests: string[] = [];
    const { logged, noted } = await runRound({ old: 'east/x\neast/y\n', young: 'east/z\n' }, ({ minions }) =>
      requests.push(...minions),
    );
    assert.deepEqual(requests, ['z']);
    assert.deepEqual(noted, ['old dropped', 'young notified']);
    assert.match(logged, /"generation":"old","minions":2,"msg":"refresh dropped/u);
  });
});
