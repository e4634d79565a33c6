import assert from 'node:assert/strict';
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  existsSync,
  globSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { after, type TestContext, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { findLastBackup } from '@colonnade/bus';
import { AUDIT_ANCHOR_STREAM } from '@colonnade/contracts';
import { createTestAuthority } from '@colonnade/test-support/certificates';
import { isSoakTest } from '@colonnade/test-support/generated-cases';
import { startJanitor } from '@colonnade/test-support/janitor';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { findTestServer, startTestNats } from '@colonnade/test-support/servers';
import { soakTest } from '@colonnade/test-support/soak-test';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { type BackupCycleDeps, runBackupCycle } from '../src/backup/cycle.ts';
import { runRestoreDrill } from '../src/backup/drill.ts';
import { verifyBackupChecksums, writeManifest } from '../src/backup/manifest.ts';
import { runPreflight } from '../src/backup/preflight.ts';
import { sendBackup } from '../src/backup/send.ts';
import { findBackupDates } from '../src/backup/status.ts';
import { CLUSTER_FILE, FOLDER_COPY_FILE } from '../src/folder-copy/names.ts';
import { type HostFacts, openInstallation } from '../src/installation.ts';
import { TAKE_LOCK_SCRIPT } from '../src/jobs/lock.ts';
import { recordProduction } from '../src/rehearsal.ts';
import { listAllStreams, provisionStreams } from '../src/servers/nats.ts';
import { toYaml } from '../src/text.ts';
import { createCycleDeps } from './backup-cycle.ts';

const identities = [await generateX25519Identity(), await generateX25519Identity()];
const to = await Promise.all(identities.map(identityToRecipient));
const root = await tempDir('cycle');
const ca = await createTestAuthority(root.path, 'ca');
const { certFile, keyFile } = await ca.issue('nats');
const nats = await startTestNats({
  configText: `tls { cert_file: "${certFile}", key_file: "${keyFile}", timeout: 30 }\njetstream { max_file_store: 100G }`,
});
process.env.PATH += `${path.delimiter}${path.dirname((await findTestServer('nats')).path)}`;
after(async () => {
  await nats[Symbol.asyncDispose]();
  await root[Symbol.asyncDispose]();
});

const CYCLE_PROGRAM = path.join(import.meta.dirname, 'backup-cycle.ts');
const COPY = 'cp "$BACKUP" ../remote';
const getName = ({ file }: { file: string }) => path.basename(file);

async function prepare(t: TestContext) {
  const at = (...names: string[]) => path.join(root.path, t.name.replace(/\W/gu, '').slice(0, 40), ...names);
  for (const folder of ['operator', 'remote', 'tmp', 'backups']) mkdirSync(at(folder), { recursive: true });
  process.env.TMPDIR = at('tmp');
  const output: string[] = [];
  const open = (backup: object | undefined, settings = {}) => {
    const config = {
      hosts: ['127.0.0.1'],
      ports: { nats: nats.port },
      backup: backup && { to, ...backup },
      ...settings,
    };
    writeFileSync(at('operator/colonnade.yaml'), toYaml(config));
    const print = (line: string) => void output.push(line);
    return openInstallation(at('operator/colonnade.yaml'), {
      version: '0',
      signal: t.signal,
      print,
      createSecrets: true,
    });
  };
  const site = open({});
  site.secrets.put('ca.crt', readFileSync(ca.certFile, 'utf8'));
  await provisionStreams(site, false);
  const list = (folder: string) => globSync('colonnade-*', { cwd: at(folder) }).sort();
  return {
    at,
    open,
    output,
    list,
    run: (backup: object | undefined, deps: Partial<BackupCycleDeps> = {}) =>
      runBackupCycle(open(backup), at('backups'), { ...createCycleDeps(), ...deps }),
    assertKept: (...names: string[]) => assert.deepEqual(list('backups'), names.sort()),
    async readFailure() {
      const stream = (await listAllStreams(site)).find(({ config }) => config.name === AUDIT_ANCHOR_STREAM);
      return findLastBackup(stream?.config.metadata ?? {}, '')?.runFailure?.reason;
    },
  };
}

test('a run counts as the last backup only once it has kept a file', async (t) => {
  const { open, run } = await prepare(t);
  const readDate = () => findBackupDates(open({}), []).backupAt;
  await assert.rejects(run({}, { drill: () => Promise.reject(new Error('damaged')) }), /damaged/u);
  assert.equal(readDate(), undefined);
  const { created_at } = await run({});
  assert.equal(readDate(), created_at);
});

test('without "backup", two private folders stay, which hold neither a root key nor the folder', async (t) => {
  const { at, run, assertKept } = await prepare(t);
  await run(undefined);
  const results = [await run(undefined), await run(undefined)];
  assertKept(...results.map(getName));
  for (const { file, created_at } of results) {
    assert.equal((await verifyBackupChecksums(file)).created_at, created_at);
    assert.deepEqual(readdirSync(file).sort(), ['.gitignore', 'backup.json', 'estate.db']);
    assert.equal(statSync(file).mode & 0o777, 0o700);
  }
  assert.deepEqual(readdirSync(at('tmp')), []);
  assertKept(getName(await run({ keep: 1 })));
});

test('plain backups never displace an encrypted one', async (t) => {
  const { run, assertKept } = await prepare(t);
  assertKept(getName(await run({ keep: 1 })), getName(await run({ keep: 1, to: undefined })));
});

test('a run that would leave less than a fifth of the disk free is skipped', async (t) => {
  const { run, assertKept, readFailure, at } = await prepare(t);
  const withFree = (freeBytes: number) => ({ measureDisk: () => ({ freeBytes, totalBytes: 5e12 }) });
  const kept = getName(await run({ keep: 1 }, withFree(1.1e12)));
  const skipped = /skipped.*less than a fifth/u;
  await assert.rejects(
    run({ keep: 1 }, { ...withFree(1e12 + 1), write: () => assert.fail('started') }),
    skipped,
  );
  assert.match((await readFailure()) ?? '', skipped);
  // This backup turns out to be much larger than the last.
  const measureDisk = () => withFree(existsSync(at('backups/.partial')) ? 0.9e12 : 1.1e12).measureDisk();
  await assert.rejects(run({ keep: 1 }, { measureDisk }), skipped);
  assertKept(kept);
});

test('a send that leaves a copy in its own folder fails, and nothing counts as sent', async (t) => {
  const { at, run, list, readFailure } = await prepare(t);
  const sent = getName(await run({ keep: 1, send: COPY }));
  for (const send of ['mkdir -p offsite/colonnade; cp "$BACKUP" offsite/colonnade', 'mv "$BACKUP" vault']) {
    await assert.rejects(run({ keep: 1, send }), /left a copy .*operator\/(?:offsite|vault)/u);
    assert.match((await readFailure()) ?? '', /left a copy/u);
    assert.deepEqual(list('backups').slice(1), [sent]);
  }
  symlinkSync(at('remote'), at('operator/link'));
  const { state } = await run({ keep: 1, send: 'cp "$BACKUP" staged; mv staged link/; date >>log' });
  assert.equal(state, 'sent');
});

test('if the services cannot say whether data is lost, the run prunes nothing', async (t) => {
  const { run, list, assertKept, readFailure } = await prepare(t);
  const earlier = getName(await run({ keep: 1 }));
  // No service runs here.
  const write: BackupCycleDeps['write'] = async (site, dir, onLostData) => {
    const warnings = await runPreflight(site);
    if (warnings.length > 0) await onLostData(warnings);
    return await createCycleDeps().write(site, dir, onLostData);
  };
  await run({ keep: 1, send: COPY }, { write }).catch(() => {});
  assertKept(earlier, ...list('remote'));
  assert.match((await readFailure()) ?? '', /did not say whether data is lost/u);
  assertKept(getName(await run({ keep: 1 })));
});

test('rclone sends one file, which age opens with either key', {
  skip: skipWithoutPrograms('rclone', 'age', 'git'),
}, async (t) => {
  const { at, run, list } = await prepare(t);
  mkdirSync(at('operator/files/backup'), { recursive: true });
  writeFileSync(at('operator/files/backup/rclone.conf'), `[vault]\ntype = alias\nremote = ${at('remote')}\n`);
  const result = await run({
    send: 'rclone --config files/backup/rclone.conf copy "$BACKUP" vault:colonnade',
  });
  assert.equal(result.state, 'sent');
  assert.match(getName(result), /^colonnade-\d{8}T\d{6}Z\.tar\.age$/u);
  assert.deepEqual(list('remote/colonnade'), [getName(result)]);
  assert.equal(statSync(result.file).mode & 0o777, 0o600);
  assert.deepEqual(readdirSync(at('tmp')), []);
  for (const [index, identity] of identities.entries()) {
    const dir = at(`opened-${index}`);
    mkdirSync(dir);
    const tar = execFileSync('age', ['-d', '-i', '-', at('remote/colonnade', getName(result))], {
      input: identity,
    });
    execFileSync('tar', ['-xf', '-', '-C', dir], { input: tar });
    assert.equal((await verifyBackupChecksums(dir)).created_at, result.created_at);
    assert.equal(readFileSync(path.join(dir, FOLDER_COPY_FILE), 'utf8'), 'the folder');
    assert.equal(readFileSync(path.join(dir, CLUSTER_FILE), 'utf8'), 'the cluster');
  }
  execFileSync('git', ['init', '-q', at()]);
  assert.equal(String(execFileSync('git', ['-C', at(), 'status', '--porcelain', 'backups', 'opened-0'])), '');
});

test('while sending fails, the sent backups and the newest unsent one stay', async (t) => {
  const { run, list, assertKept, readFailure, output } = await prepare(t);
  const sent: string[] = [];
  for (let count = 0; count < 3; count += 1) sent.push(getName(await run({ keep: 2, send: COPY })));
  assertKept(...sent.slice(1));
  const unsent = new Set<string>();
  for (let count = 0; count < 2; count += 1) {
    await assert.rejects(run({ keep: 1, send: 'echo password=hunter2 >&2; exit 3' }), /exit code 3/u);
    const newest = list('backups')[0] ?? '';
    unsent.add(newest);
    assertKept(...sent.slice(1), newest);
  }
  assert.equal(unsent.size, 2);
  assert.ok(output.includes('backup.send: password=hunter2'));
  assert.match((await readFailure()) ?? '', /^(?!.*hunter2)backup\.send failed with exit code 3/u);
  const result = await run({ keep: 2, send: COPY });
  assertKept(...sent.slice(2), getName(result));
  assert.equal(result.pruned, 2);
  assert.equal(await readFailure(), undefined);
});

test('without send, the newest backups stay, and a failing send added later keeps them', async (t) => {
  const { run, list, assertKept } = await prepare(t);
  const names: string[] = [];
  for (let count = 0; count < 3; count += 1) names.push(getName(await run({ keep: 2 })));
  assertKept(...names.slice(1));
  await assert.rejects(run({ keep: 2, send: 'false' }), /exit code 1/u);
  assert.deepEqual(list('backups').slice(1), names.slice(1).sort());
});

test('pruning leaves the files of other installations and of the operator', async (t) => {
  const { at, open, run, assertKept, output } = await prepare(t);
  const copied = 'colonnade-20200101T000000Z.tar.age';
  writeFileSync(at('backups', copied), '');
  const other = getName(await run({ keep: 1 }, createCycleDeps('two')));
  const elsewhere = open({ keep: 1 }, { url: 'https://rehearsal.example' });
  const rehearsed = getName(await runBackupCycle(elsewhere, at('backups'), createCycleDeps()));
  await run({ keep: 1 });
  await run({ keep: 1, send: 'mv "$BACKUP" ../remote' });
  assertKept(copied, other, rehearsed);
  const unlisted = getName(await run({ keep: 1 }));
  writeFileSync(at('backups/.ledger.json'), '[{');
  const newest = getName(await run({ keep: 1 }));
  assertKept(copied, other, rehearsed, unlisted, newest);
  assert.match(output.join('\n'), /ledger\.json is damaged/u);
});

test('a backup that fails its drill is not kept or sent, and prunes nothing', async (t) => {
  const { at, run, list, assertKept, readFailure } = await prepare(t);
  const proven = getName(await run({ keep: 1 }));
  await assert.rejects(run({ keep: 1, send: COPY }, { drill: runRestoreDrill }), { code: 'unprocessable' });
  assertKept(proven);
  assert.deepEqual([...list('remote'), ...readdirSync(at('tmp'))], []);
  assert.match((await readFailure()) ?? '', /failed the check of the keys/u);
});

test('a backup that may lack messages is kept until the next whole one, but is not sent and prunes nothing', async (t) => {
  const { at, run, list, assertKept, readFailure } = await prepare(t);
  const proven = getName(await run({ keep: 1 }));
  const write: BackupCycleDeps['write'] = async (site, dir, onLostData) => {
    const manifest = await createCycleDeps().write(site, dir, onLostData);
    writeFileSync(path.join(dir, 'SHARED_FILES.partial'), '');
    return await writeManifest(dir, { ...manifest, streams: ['SHARED_FILES'] });
  };
  for (let count = 0; count < 2; count += 1) {
    await assert.rejects(
      run({ keep: 1, send: COPY }, { write, drill: runRestoreDrill }),
      /may lack messages/u,
    );
    assertKept(proven, 'colonnade-incomplete.tar.age');
  }
  assert.deepEqual([...list('remote'), ...readdirSync(at('tmp'))], []);
  assert.match((await readFailure()) ?? '', /SHARED_FILES.*colonnade-incomplete\.tar\.age/u);
  assertKept(getName(await run({ keep: 1 })));
});

test('an archive that tar could not complete is not kept', async (t) => {
  const { at, run } = await prepare(t);
  const drill = async (_: unknown, dir: string) => rmSync(path.join(dir, FOLDER_COPY_FILE));
  await assert.rejects(run({}, { drill }), /tar: /u);
  assert.deepEqual(readdirSync(at('backups')).sort(), ['.gitignore', '.lock']);
});

test("a rehearsal sends nothing, and leaves production's backups even if it has the same address", async (t) => {
  const { open, run, list, assertKept } = await prepare(t);
  await assert.rejects(run({ send: 'false' }), /exit code 1/u);
  const ofProduction = list('backups');
  recordProduction(open({}, { hosts: ['production.example'] }));
  await run({ send: COPY });
  const result = await run({ send: COPY });
  assert.equal(result.state, 'unsent');
  assertKept(...ofProduction, getName(result));
  assert.deepEqual(list('remote'), []);
});

test('a run that fails while NATS is down records that once NATS is back', async (t) => {
  const { run, output, readFailure } = await prepare(t);
  await nats.kill('SIGKILL');
  const failed = assert.rejects(
    run({}, { write: () => Promise.reject(new Error('no streams')) }),
    /no streams/u,
  );
  try {
    await waitFor('the first attempt', () => output.some((line) => line.startsWith('could not record')));
  } finally {
    await nats.restart();
  }
  await failed;
  assert.equal(await readFailure(), 'no streams');
  assert.match(output.join('\n'), /the backup failed: no streams\n.*trying again/u);
});

soakTest('a job that waits for NATS lets apply take the lock, and can be stopped', async (t) => {
  if (spawnSync('unshare', ['--mount', 'true']).status !== 0) return t.skip('a private /run needs root');
  const { at, run } = await prepare(t);
  await run({});
  await nats.kill('SIGKILL');
  t.after(() => nats.restart());
  const script = `mount -t tmpfs tmpfs /run\n${TAKE_LOCK_SCRIPT}\nexec "$@"`;
  const program = [process.execPath, CYCLE_PROGRAM, at('operator/colonnade.yaml'), at('backups')];
  const child = spawn('unshare', ['--mount', 'sh', '-ec', script, 'sh', ...program]);
  t.after(() => child.kill('SIGKILL'));
  for await (const line of createInterface(child.stdout)) if (line.includes('trying again')) break;
  const takeLock = ['--mount', `--target=${child.pid}`, 'timeout', '10', 'sh', '-ec', TAKE_LOCK_SCRIPT];
  assert.equal(spawnSync('nsenter', takeLock).status, 0);
  assert.equal(child.exitCode, null);
  child.kill('SIGTERM');
  assert.deepEqual(await once(child, 'exit'), [0, null]);
});

test('an interrupted run says so in health', async (t) => {
  const { at, open, readFailure } = await prepare(t);
  const site = { ...open({}), signal: AbortSignal.abort() };
  await assert.rejects(runBackupCycle(site, at('backups'), createCycleDeps()));
  assert.equal(await readFailure(), 'the run was interrupted');
});

test('refuses a folder next to the root key', async (t) => {
  const { at, open } = await prepare(t);
  symlinkSync(at('operator'), at('link'));
  for (const dir of ['operator', 'operator/..backups', 'link/backups/new'])
    await assert.rejects(runBackupCycle(open({}), at(dir), createCycleDeps()), /along with the root key/u);
  process.env.XDG_STATE_HOME = at('state');
  const { file } = await runBackupCycle(open({}), undefined, createCycleDeps());
  assert.equal(path.dirname(file), at('state/colonnade/backups/127.0.0.1'));
});

/** A pipeline that never ends, and writes the PID of its last process. */
const HANGING_SEND = "true | sh -c 'echo $$ >../pid.new; mv ../pid.new ../pid; exec sleep 600'";

const waitForExit = (pidFile: string) =>
  waitFor('the command to end', () => {
    const args = ['-o', 'stat=', '-p', readFileSync(pidFile, 'utf8').trim()];
    return /^(?:Z|$)/u.test(String(spawnSync('ps', args).stdout));
  });

test('the time limit stops every process of the command', async (t) => {
  const { at, open } = await prepare(t);
  for (let timeoutS = 0.25; !existsSync(at('pid')); timeoutS *= 2)
    await assert.rejects(sendBackup(open({}), HANGING_SEND, at('file'), timeoutS), /did not finish within/u);
  await waitForExit(at('pid'));
});

for (const step of isSoakTest ? ['drill', 'send'] : ['drill']) {
  test(`a run in its ${step} keeps a second one out, and leaves nothing behind if it is killed`, async (t) => {
    const { at, open, run, assertKept, readFailure } = await prepare(t);
    await run({});
    open({ send: HANGING_SEND });
    const args = [CYCLE_PROGRAM, at('operator/colonnade.yaml'), at('backups'), step];
    const child = spawn(process.execPath, args, { detached: true, stdio: ['ignore', 'pipe', 'inherit'] });
    t.after(() => child.kill('SIGKILL'));
    await once(child.stdout, 'data');
    if (step === 'send') await waitFor('the command to start', () => existsSync(at('pid')));
    assert.equal(globSync('**/estate.db', { cwd: at('tmp') }).length, step === 'drill' ? 1 : 0);
    const [workspace = ''] = readdirSync(at('tmp'));
    await assert.rejects(run({}), /another "backup run"/u);
    assert.equal(await readFailure(), undefined);
    process.kill(-Number(child.pid), 'SIGKILL');
    await waitFor('the cleanup', () => readdirSync(at('tmp')).length === 0);
    if (step === 'send') await waitForExit(at('pid'));
    // A power failure would leave these.
    mkdirSync(at('tmp', workspace, 'backup'), { recursive: true });
    writeFileSync(at('backups/.partial'), '');
    assertKept(getName(await run({ keep: 1, send: COPY })));
    assert.deepEqual([readdirSync(at('tmp')), existsSync(at('backups/.partial'))], [[], false]);
  });
}

for (const folder of isSoakTest ? ['tmp', 'backups'] : ['tmp']) {
  test(`${folder}: a run neither starts on a full disk nor fills one`, async (t) => {
    const { at, run, assertKept, readFailure } = await prepare(t);
    await using janitor = startJanitor();
    janitor.defer('umount', '-l', at(folder));
    if (spawnSync('mount', ['-t', 'tmpfs', '-o', 'size=600m', 'tmpfs', at(folder)]).status !== 0)
      return t.skip('mounting a small disk needs root');
    const resize = (mib: number) => execFileSync('mount', ['-o', `remount,size=${mib}m`, at(folder)]);
    const proven = getName(await run({ keep: 1 }));
    const neededMib = 512 + Math.ceil((3 * statSync(at(`backups/${proven}`)).size) / 1024 ** 2);
    resize(500);
    await assert.rejects(
      run({ keep: 1 }, { write: () => assert.fail('started') }),
      new RegExp(`MiB free, and needs ${neededMib} MiB`, 'u'),
    );
    assert.match((await readFailure()) ?? '', /not enough space/u);
    resize(600);
    const drill: BackupCycleDeps['drill'] = async ({ signal }) => {
      resize(200);
      await delay(20_000, undefined, { signal });
    };
    await assert.rejects(run({ keep: 1 }, { drill }), /not enough space/u);
    assertKept(proven);
    assert.deepEqual(readdirSync(at('tmp')), []);
  });
}

test('provisioning records where the backups run, for the advice in health', async (t) => {
  const { open } = await prepare(t);
  const withoutSystemd = { redisVersion: '', addresses: new Map(), canRunJobs: false };
  const cases: [object, HostFacts | undefined, object | undefined][] = [
    [{}, undefined, { host: '127.0.0.1' }],
    // `deploy provision` doesn't inspect the hosts, so it leaves what `apply` recorded.
    [{ image: 'colonnade' }, undefined, { host: '127.0.0.1' }],
    [{ image: 'colonnade' }, withoutSystemd, undefined],
  ];
  for (const [settings, facts, job] of cases) {
    const site = open({}, settings);
    if (facts) site.facts.set('127.0.0.1', facts);
    await provisionStreams(site, false);
    const stream = (await listAllStreams(site)).find(({ config }) => config.name === AUDIT_ANCHOR_STREAM);
    assert.deepEqual(findLastBackup(stream?.config.metadata ?? {}, '')?.job, job);
  }
});

/** Like `createCycleDeps`, for a run whose preflight warns of lost data. */
function createDepsWithWarning(warning: string, installation?: string): BackupCycleDeps {
  const deps = createCycleDeps(installation);
  return {
    ...deps,
    async write(site, dir, onLostData) {
      await onLostData([warning]);
      return await deps.write(site, dir, onLostData);
    },
  };
}

test('the backups from before a warning of lost data are never pruned, and health says so', async (t) => {
  const { run, list, assertKept, readFailure, output } = await prepare(t);
  const backup = { keep: 1, send: COPY };
  const runWithWarning = async (warning: string): Promise<string> => {
    const error = await run(backup, createDepsWithWarning(warning)).then(() => undefined, String);
    assert.ok(list('backups').includes(good), 'the last good backup was deleted');
    assert.match(String(error), /may lack your real data/u);
    return list('remote')[0] ?? '';
  };
  const good = getName(await run(backup));
  await runWithWarning('the folder is foreign');
  const second = await runWithWarning('the folder is foreign');
  assertKept(good, second);
  assert.match((await readFailure()) ?? '', /may lack your real data.*earlier backups/u);
  const worse = await runWithWarning('the streams are foreign');
  assertKept(good, second, worse);
  // The warning also ends if the operator starts over, or if the services are down.
  await run(backup);
  output.length = 0;
  assertKept(good, second, getName(await run(backup)));
  assert.equal(await readFailure(), undefined);
  assert.match(output.join('\n'), /keeping 2 backups .*delete/u);
});

test('a warning protects even unsent backups, and even if its own run fails', async (t) => {
  const { open, at, run, list, assertKept } = await prepare(t);
  const runElsewhere = async () =>
    getName(await runBackupCycle(open({ keep: 1 }, { url: 'https://b' }), at('backups'), createCycleDeps()));
  await assert.rejects(run({ send: 'false' }), /exit code 1/u);
  const unsent = list('backups');
  await runElsewhere();
  const drill = () => Promise.reject(new Error('no keys'));
  await assert.rejects(run({}, { ...createDepsWithWarning('the store is empty', 'two'), drill }), /no keys/u);
  assertKept(...unsent, getName(await run({ keep: 1, send: COPY })), await runElsewhere());
});
