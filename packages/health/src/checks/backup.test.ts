import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { applyBackupUpdate, type BackupUpdate, findLastBackup, keepOnlyBackupDates } from '@colonnade/bus';
import { checkFailedBackups } from './backup.ts';

const HOUR_MS = 3_600_000;
const now = () => new Date().toISOString();

function createServer(t: TestContext) {
  t.mock.timers.enable({ apis: ['Date'], now: Date.parse('2026-01-31T12:00:00Z') });
  const server = {
    metadata: {} as Readonly<Record<string, string>>,
    read: () => findLastBackup(server.metadata, now()),
    /** Lets some time pass, and returns the titles of the problems. */
    record(update: BackupUpdate, hours = 1) {
      server.metadata = applyBackupUpdate(server.metadata, update);
      t.mock.timers.tick(hours * HOUR_MS);
      return checkFailedBackups(server.read()).map(({ problem }) => problem?.title);
    },
  };
  return server;
}

test('a failed backup is a problem until a later one succeeds', (t) => {
  const server = createServer(t);
  const earlier = now();
  assert.deepEqual(server.record({}), []);
  assert.deepEqual(server.record({ failure: 'the disk is full' }), ['The last backup failed']);
  assert.match(String(checkFailedBackups(server.read())[0]?.problem?.detail), /the disk is full/u);
  assert.deepEqual(server.record({ backupAt: earlier }), ['The last backup failed']);
  assert.deepEqual(server.record({ backupAt: now() }), []);
  server.record({ failure: 'again' });
  // This is all that version 0.6.0 writes.
  server.metadata = { ...server.metadata, 'colonnade.last-backup': now() };
  assert.deepEqual(checkFailedBackups(server.read()), []);
});

test('only a whole run clears a failed or overdue schedule', (t) => {
  const server = createServer(t);
  const daily = { backupIntervalMs: 24 * HOUR_MS };
  assert.deepEqual(server.record(daily, 25), []);
  assert.deepEqual(server.record({ ...daily, backupAt: now() }), ['The scheduled backup is overdue']);
  assert.deepEqual(server.record({ runFailure: 'send failed' }), ['The scheduled backup failed']);
  assert.deepEqual(server.record({ backupAt: now() }), ['The scheduled backup failed']);
  assert.deepEqual(checkFailedBackups(findLastBackup(keepOnlyBackupDates(server.metadata), now())), []);
  assert.deepEqual(server.record({ runFailure: null }, 25), []);
  server.record({ runFailure: 'send failed' });
  assert.deepEqual(server.record({ backupIntervalMs: null }, 100), []);
});

test("an operator's old record does not bring back the proof of a damaged backup", (t) => {
  const server = createServer(t);
  const time = now();
  server.record({ knownProvenAt: time });
  server.record({ provenAt: '2020', damagedAt: '2021' });
  assert.equal(server.read()?.provenAt, time);
  server.record({ damagedAt: time });
  server.record({ knownProvenAt: time });
  assert.equal(server.read()?.provenAt, undefined);
  server.record({ provenAt: time });
  assert.equal(server.read()?.provenAt, time);
});

test('the advice for a failed or overdue schedule leads to the job that runs it', (t) => {
  const server = createServer(t);
  const cases: [BackupUpdate['backupJob'], RegExp][] = [
    [{ host: 'a' }, /On a, .*"journalctl -u colonnade-backup".*"systemctl start colonnade-backup"\.$/u],
    [
      { namespace: 'n' },
      /"kubectl -n n logs job\/NAME".*"kubectl -n n create job \S+ --from=cronjob\/backup"/u,
    ],
    [null, /"colonnade backup run" on the machine that/u],
  ];
  for (const [backupJob, advice] of cases) {
    server.record({ backupIntervalMs: HOUR_MS, backupJob });
    for (const runFailure of [null, 'send failed']) {
      server.record({ runFailure }, 4);
      assert.match(String(checkFailedBackups(server.read())[0]?.problem?.detail), advice);
    }
  }
});

test("in a cluster, one host's backup does not hide that the other's failed or stopped", (t) => {
  const server = createServer(t);
  const daily = { backupIntervalMs: 24 * HOUR_MS, backupJob: null, backupHosts: ['a', 'b'] };
  assert.deepEqual(server.record(daily), []);
  server.record({ runHost: 'a', runFailure: 'no space' });
  assert.deepEqual(server.record({ runHost: 'b', runFailure: null }), ['The scheduled backup on a failed']);
  assert.match(String(checkFailedBackups(server.read())[0]?.problem?.detail), /no space\. On a, /u);
  assert.deepEqual(server.record(daily, 20), ['The scheduled backup on a failed']);
  assert.deepEqual(server.record({ runHost: 'a', runFailure: null }, 10), [
    'The scheduled backup on b is overdue',
  ]);
  assert.deepEqual(server.record({ ...daily, backupHosts: ['a', 'c'] }), []);
  assert.deepEqual(server.record({ runFailure: 'from a laptop' }), ['The scheduled backup failed']);
  assert.deepEqual(server.record({ runHost: 'c', runFailure: null }), []);
});
