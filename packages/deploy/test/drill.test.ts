import assert from 'node:assert/strict';
import { createSecretKey, randomBytes, randomUUID } from 'node:crypto';
import { mkdir, readFile, rm, symlink, truncate, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { type TestContext, test } from 'node:test';
import {
  ColonnadeError,
  encodeTree,
  joinKeyOrder,
  joinOutline,
  pillarAad,
  ROOT_TGT_ID,
  zEnc,
} from '@colonnade/contracts';
import { openSqliteStore } from '@colonnade/estate-store';
import { createFixedKeys, openValue, sealValue } from '@colonnade/keyring';
import { startProgram } from '@colonnade/service-kit/subprocess';
import { findTestServer, skipWithout, startTestNats } from '@colonnade/test-support/servers';
import { tempDir } from '@colonnade/test-support/temp';
import { jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { isDamageError } from '../src/backup/damage.ts';
import { runRestoreDrill } from '../src/backup/drill.ts';
import { ESTATE_FILE, LAST_PROVEN_BACKUP_FILE, readManifest, writeManifest } from '../src/backup/manifest.ts';
import { saveStream } from '../src/backup/streams.ts';
import { verifyAllSecretsDecrypt } from '../src/backup/trial-restore.ts';
import { writeChecksums } from '../src/checksums.ts';
import { openInstallation } from '../src/index.ts';
import { readOutput } from '../src/program.ts';
import { writePrivateFile } from '../src/secrets.ts';
import { type Architecture, getProgramFolder, getRuntimeArchiveName } from '../src/shipped/pins.ts';
import { computeDigest } from '../src/text.ts';

const CREATED_AT = '2026-01-31T12:00:00.000Z';
const needsNats = { skip: await skipWithout('nats') };
const needsRuntime = { skip: needsNats.skip || (process.platform !== 'linux' && 'the archive is for Linux') };

/** Creates a proven backup of an empty estate. `corrupt` changes the estate before the checksums are taken. */
async function prepare(t: TestContext, corrupt: (estate: string) => Promise<void> = async () => {}) {
  const temp = await tempDir('drill');
  const env = { ...process.env };
  t.after(async () => {
    for (const name of Object.keys(process.env)) if (!(name in env)) delete process.env[name];
    Object.assign(process.env, env);
    await temp[Symbol.asyncDispose]();
  });
  process.env.PATH = `${path.dirname((await findTestServer('nats')).path)}${path.delimiter}${env.PATH}`;
  const configFile = path.join(temp.path, 'colonnade.yaml');
  await writeFile(configFile, 'hosts: [a.example]\nrelease: r.tar.gz\n');
  const stop = new AbortController();
  const site = openInstallation(configFile, {
    version: '0',
    signal: stop.signal,
    print() {},
    createSecrets: true,
  });
  const dir = path.join(temp.path, 'backup');
  const estate = path.join(dir, ESTATE_FILE);
  await mkdir(dir);
  await (await openSqliteStore({ path: estate }))[Symbol.asyncDispose]();
  await corrupt(estate);
  const root_key = computeDigest(site.secrets.rootKey());
  await writeManifest(dir, { version: '0', created_at: CREATED_AT, root_key, streams: [] });
  site.secrets.put(LAST_PROVEN_BACKUP_FILE, CREATED_AT);
  return {
    site,
    dir,
    estate,
    stop,
    isProven: () => site.secrets.find(LAST_PROVEN_BACKUP_FILE) === CREATED_AT,
  };
}

test('an unusable temporary folder fails the test restore but keeps the proof', needsNats, async (t) => {
  const { site, dir, isProven } = await prepare(t);
  site.print = () => {
    process.env.TMPDIR = path.join(dir, 'missing');
  };
  await assert.rejects(runRestoreDrill(site, dir), {
    code: 'unavailable',
    message: /could not check the estate/u,
  });
  assert.equal(isProven(), true);
});

test('an interrupted check keeps the proof', needsNats, async (t) => {
  const { site, dir, stop, isProven } = await prepare(t, (estate) => truncate(estate, 8192));
  site.print = () => stop.abort();
  await assert.rejects(runRestoreDrill(site, dir), { name: 'AbortError' });
  assert.equal(isProven(), true);
});

test('a file that cannot be read keeps the proof, and a missing one loses it', needsNats, async (t) => {
  const { site, dir, estate, isProven } = await prepare(t);
  await rm(estate);
  await symlink(estate, estate);
  await assert.rejects(runRestoreDrill(site, dir), {
    code: 'unavailable',
    message: /could not read estate\.db/u,
  });
  assert.equal(isProven(), true);
  await rm(estate);
  await assert.rejects(runRestoreDrill(site, dir), { code: 'unprocessable', message: /Missing or changed/u });
  assert.equal(isProven(), false);
});

function runSql(estate: string, sql: string): void {
  using database = new DatabaseSync(estate);
  database.exec(sql);
}

const ESTATE_CORRUPTIONS: Record<string, (estate: string) => Promise<void>> = {
  'is cut off': (estate) => truncate(estate, 8192),
  'is empty': (estate) => truncate(estate, 0),
  'lacks a table': async (estate) => runSql(estate, 'DROP TABLE pillars'),
  'lacks its clock': async (estate) => runSql(estate, 'DELETE FROM meta'),
};

for (const [label, corrupt] of Object.entries(ESTATE_CORRUPTIONS)) {
  test(`an estate that ${label} loses its proof`, needsNats, async (t) => {
    const { site, dir, isProven } = await prepare(t, corrupt);
    await assert.rejects(runRestoreDrill(site, dir), {
      code: 'unprocessable',
      message: /failed the check of the estate/u,
    });
    assert.equal(isProven(), false);
  });
}

test('a backup without keys loses its proof', needsNats, async (t) => {
  const { site, dir, isProven } = await prepare(t);
  await assert.rejects(runRestoreDrill(site, dir), {
    code: 'unprocessable',
    message: /failed the check of the keys/u,
  });
  assert.equal(isProven(), false);
});

test('a drill runs the nats-server of the runtime archive', needsRuntime, async (t) => {
  const { site, dir } = await prepare(t);
  const folder = getProgramFolder({ name: 'nats-server', arch: process.arch as Architecture });
  const archive = getRuntimeArchiveName(site.version, process.arch as Architecture);
  const script = `#!/bin/sh\nexec ${(await findTestServer('nats')).path} "$@"\n`;
  writePrivateFile(path.join(site.dir, folder, 'bin/nats-server'), script, 0o700);
  await readOutput(startProgram('tar', ['-czf', archive, folder], { cwd: site.dir }));
  await writeChecksums(site.dir, [archive]);
  process.env.PATH = '/usr/bin:/bin';
  process.env.COLONNADE_CACHE = site.dir;
  await assert.rejects(runRestoreDrill(site, dir), /failed the check of the keys/u);
});

/** Adds an empty stream to the backup, as the real server saves it. */
async function addStream(dir: string, { recordsVersion }: { recordsVersion: boolean }): Promise<void> {
  await using server = await startTestNats({ configText: 'jetstream {}' });
  await using nats = await connect({ servers: server.url });
  const { created } = await (await jetstreamManager(nats)).streams.add({ name: 'EVENTS' });
  await saveStream(nats, 'EVENTS', created, dir);
  const { config, state } = JSON.parse(await readFile(path.join(dir, 'EVENTS.json'), 'utf8'));
  if (!recordsVersion) await writeFile(path.join(dir, 'EVENTS.json'), JSON.stringify({ config, state }));
  await rewriteManifest(dir);
}

async function rewriteManifest(dir: string): Promise<void> {
  const { files: _, ...manifest } = await readManifest(dir);
  await rm(path.join(dir, 'backup.json'));
  await writeManifest(dir, { ...manifest, streams: ['EVENTS'] });
}

for (const recordsVersion of [true, false]) {
  const label = recordsVersion ? 'a backup' : 'a backup without a recorded version';
  test(`an older nats-server is refused, and ${label} keeps its proof`, needsRuntime, async (t) => {
    const { site, dir, isProven } = await prepare(t);
    await addStream(dir, { recordsVersion });
    writePrivateFile(
      path.join(site.dir, 'bin/nats-server'),
      '#!/bin/sh\necho nats-server: v2.14.11\n',
      0o700,
    );
    process.env.PATH = `${site.dir}/bin:/usr/bin:/bin`;
    process.env.COLONNADE_CACHE = site.dir;
    await assert.rejects(runRestoreDrill(site, dir), {
      code: 'misconfigured',
      message: /needs nats-server 2\.15 or later/u,
    });
    assert.equal(isProven(), true);
  });
}

test('a snapshot that fails on an earlier server than its own is not damage', needsNats, async (t) => {
  const { site, dir, isProven } = await prepare(t);
  await addStream(dir, { recordsVersion: true });
  const file = path.join(dir, 'EVENTS.json');
  const saved = JSON.parse(await readFile(file, 'utf8'));
  assert.match(saved.server_version, /^2\./u);
  await truncate(path.join(dir, 'EVENTS.snapshot'), 20);
  const drill = async (server_version: string) => {
    await writeFile(file, JSON.stringify({ ...saved, server_version }));
    await rewriteManifest(dir);
    return await runRestoreDrill(site, dir);
  };
  await assert.rejects(drill('2.99.0'), {
    code: 'unavailable',
    message: /needs nats-server 2\.99 or later/u,
  });
  assert.equal(isProven(), true);
  await assert.rejects(drill(saved.server_version), { code: 'unprocessable' });
  assert.equal(isProven(), false);
});

test('git ignores a backup, and its manifest lists no hidden file', needsNats, async (t) => {
  const { dir } = await prepare(t);
  assert.equal(await readFile(path.join(dir, '.gitignore'), 'utf8'), '*\n');
  await rm(path.join(dir, 'backup.json'));
  const { files } = await writeManifest(dir, {
    version: '0',
    created_at: CREATED_AT,
    root_key: '',
    streams: [],
  });
  assert.deepEqual(Object.keys(files), [ESTATE_FILE]);
});

test('decrypts structured values and secrets with ordered keys', async () => {
  await using temp = await tempDir('drill');
  const estate = path.join(temp.path, ESTATE_FILE);
  const keys = createFixedKeys({ kid: 'v1', key: createSecretKey(randomBytes(32)) });
  const mutations = ['outline', 'ordered'].map((name) => {
    const identity = { tgtType: 'root', tgtId: ROOT_TGT_ID, pillarenv: 'base', name } as const;
    const enc = encodeTree(zEnc, sealValue(keys, pillarAad(identity), { a: 1n, b: 2n }));
    const value =
      name === 'outline' ? joinOutline(enc, { value: 1n, hidden: true }) : joinKeyOrder(enc, 'n 1,0');
    return {
      kind: 'pillar.create',
      record: { pid: randomUUID(), ...identity, value, isSecret: true },
    } as const;
  });
  {
    await using store = await openSqliteStore({ path: estate });
    await store.write({ by: 'ann', atMs: 0, mutations, events: [] });
  }
  assert.equal(await verifyAllSecretsDecrypt(estate, (aad, sealed) => void openValue(keys, aad, sealed)), 4);
});

test('counts a broken archive as damage, but not a full disk, a missing program or an unknown error', async () => {
  const captureError = (program: string) =>
    readOutput(startProgram(program, ['-tzf', import.meta.filename], {})).catch((error: unknown) => error);
  assert.equal(isDamageError(await captureError('tar')), true);
  const emptySnapshot = new ColonnadeError('unavailable', 'NATS refuses a restore: restore failed: EOF');
  assert.equal(isDamageError(emptySnapshot), true);
  const otherErrors = [
    await captureError('no-such-program'),
    new ColonnadeError('unavailable', 'the disk that holds the estate file is full'),
    new ColonnadeError('unavailable', 'NATS refuses a restore: insufficient storage resources available'),
    new ColonnadeError('unavailable', 'tar: audit.log: Cannot write: No space left on device'),
    new Error('timeout'),
  ];
  assert.deepEqual(otherErrors.filter(isDamageError), []);
});
