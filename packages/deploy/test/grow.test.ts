import assert from 'node:assert/strict';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { type TestContext, test } from 'node:test';
import { tempDir } from '@colonnade/test-support/temp';
import { writeManifest } from '../src/backup/manifest.ts';
import { assertOnlyGrowing } from '../src/grow/checks.ts';
import { copySingleHost, deleteGrowthCopy, readGrowthCopy } from '../src/grow/copy.ts';
import { adviseOnGrownMasters, decideGrowth, getGrowthCopyDir } from '../src/grow/plan.ts';
import { assertNotGrownMeanwhile } from '../src/grow/switch.ts';
import type { HostRecord } from '../src/history/host-records.ts';
import { findSingleHost } from '../src/hosts/prepare.ts';
import { type Installation, openInstallation } from '../src/installation.ts';
import { SERVICES } from '../src/parts.ts';
import { getRootKeyId } from '../src/root-key/keys.ts';
import { writePrivateFile } from '../src/secrets.ts';
import { computeDigest } from '../src/text.ts';

const { PATH } = process.env;
const MARK = { id: 'copy', hosts: ['a', 'b', 'c'], copied_to: 'laptop:/srv/before-growth' };
const EMPTY = { hasData: false, hasServices: false, versions: [], revisions: [], restore: undefined };
const RUNNING = { hasData: true, hasServices: true };
const LOADING = { restore: { phase: 'loading', id: MARK.id } } as const;
const STARTING = { restore: { phase: 'starting', id: MARK.id } } as const;

async function createFolder(t: TestContext) {
  const dir = await tempDir('grow');
  t.after(() => dir[Symbol.asyncDispose]());
  return (hosts = MARK.hosts): Installation => {
    const file = path.join(dir.path, 'colonnade.yaml');
    writePrivateFile(file, JSON.stringify({ hosts }));
    return openInstallation(file, { version: '0.9.0', signal: t.signal, print() {}, createSecrets: true });
  };
}

/** Puts a script in the place of ssh. @returns a function that reads the commands that it has received */
function replaceSsh(t: TestContext, { dir }: Installation, script: string): () => string {
  writeFileSync(path.join(dir, 'ssh'), `#!/bin/sh\nprintf '%s\\n' "$*" >>ssh.log\n${script}`, {
    mode: 0o755,
  });
  t.after(() => void Object.assign(process.env, { PATH }));
  process.env.PATH = dir;
  return () => readFileSync(path.join(dir, 'ssh.log'), 'utf8');
}

const toRecords = ({ hosts }: Installation, states: Partial<HostRecord>[]): HostRecord[] =>
  hosts.map((host, index) => ({ ...EMPTY, host, ...states[index] }));

const decideUnmarked = (site: Installation, isSingleHost: boolean, ...states: Partial<HostRecord>[]) =>
  decideGrowth(site, { isSingleHost, mark: undefined, records: toRecords(site, states) })?.phase;

const decideMarked = (site: Installation, ...states: Partial<HostRecord>[]) =>
  decideGrowth(site, { isSingleHost: false, mark: MARK, records: toRecords(site, states) })?.phase;

test('only a finished installation on one host grows, and it can stay as it is until it is marked', async (t) => {
  const open = await createFolder(t);
  assert.equal(findSingleHost('key\nsystemd on a.example, at version 0.9.0\n'), 'a.example');
  assert.equal(findSingleHost('key\nsystemd on a, b, c, at version 0.9.0\n'), undefined);
  assert.equal(decideUnmarked(open(), true, RUNNING), 'copying');
  assert.equal(decideUnmarked(open(), false, RUNNING), undefined);
  assert.equal(decideUnmarked(open(['a']), true, RUNNING), undefined);
  for (const unfinished of [{ hasData: true }, { ...RUNNING, ...STARTING }])
    assert.throws(() => decideUnmarked(open(), true, unfinished), /a has no finished installation/u);
});

test('the copy is loaded again only while no service can have used it', async (t) => {
  const site = (await createFolder(t))();
  assert.equal(decideMarked(site, RUNNING), 'loading', 'the old data has not been moved aside yet');
  assert.equal(decideMarked(site, LOADING, STARTING, LOADING), 'loading');
  assert.equal(decideMarked(site, STARTING, LOADING, STARTING), 'starting');
  assert.equal(decideMarked(site, LOADING, RUNNING, RUNNING), 'starting', 'the others went on without a');
  assert.equal(decideMarked(site, { restore: { phase: 'loading', id: 'backup' } }), undefined);
});

test('once the data has left the first host, other hosts in colonnade.yaml are refused', async (t) => {
  const open = await createFolder(t);
  for (const state of [RUNNING, LOADING, STARTING])
    assert.throws(() => decideMarked(open(['a']), state), /growing to a, b, c has not finished/u);
  assert.throws(() => decideMarked(open(['a', 'b', 'd']), LOADING), /Put these hosts back/u);
});

test('growing is not combined with a change that the copy could not survive', async (t) => {
  const site = (await createFolder(t))();
  const check = (evidence: object) => () =>
    assertOnlyGrowing(site, { installed: [], replaced: [], isUpgrade: false, ...evidence });
  check({})();
  assert.throws(check({ isUpgrade: true }), /both grow and upgrade/u);
  assert.throws(check({ replaced: ['root-key'] }), /both grow and replace root-key/u);
  assert.throws(check({ installed: [{ part: 'exchange' }] }), /remove the exchange/u);
  const withIssuer = (url: string) => ({
    installed: [{ part: 'crypto-kms', files: { start: `export KMS_IDENTITY_ISSUER='${url}'\n` } }],
  });
  check(withIssuer('https://a:8443'))();
  assert.throws(check(withIssuer('https://old.example')), /both grow and change the API's address/u);
  site.missing.set('c', 'timed out');
  assert.throws(check({}), /c is unreachable/u);
});

test('only the intact copy that the mark names is loaded, and no other folder is deleted', async (t) => {
  const site = (await createFolder(t))();
  const dir = getGrowthCopyDir(site);
  const isElsewhere = /its data is in laptop:\/srv\/before-growth/u;
  await assert.rejects(readGrowthCopy(site, MARK), isElsewhere);
  writePrivateFile(path.join(dir, 'estate.db'), 'data');
  const { files } = await writeManifest(dir, { version: '0.9.0', created_at: '', root_key: '', streams: [] });
  await assert.rejects(readGrowthCopy(site, MARK), isElsewhere);
  const mark = { ...MARK, id: computeDigest(files) };
  await deleteGrowthCopy(site, MARK);
  await readGrowthCopy(site, mark);
  writePrivateFile(path.join(dir, 'estate.db'), 'damaged');
  await assert.rejects(readGrowthCopy(site, mark), /is damaged/u);
  await deleteGrowthCopy(site, mark);
  assert.ok(!existsSync(dir));
});

test("a failed copy starts the services again, and leaves the operator's own backup alone", async (t) => {
  const site = (await createFolder(t))();
  const readCommands = replaceSsh(t, site, `case "$*" in *'systemctl stop'*) exit 1 ;; esac`);
  const ownBackup = path.join(getGrowthCopyDir(site), 'backup.json');
  writePrivateFile(ownBackup, '{}');
  const installed = SERVICES.map((part) => ({ part, host: 'a', files: {}, started: '' }));
  await assert.rejects(copySingleHost(site, installed), /a runs as before/u);
  for (const part of SERVICES) assert.match(readCommands(), new RegExp(`start colonnade-${part}`, 'u'));
  assert.ok(existsSync(ownBackup));
  assert.match(readCommands(), /1i echo paused.*stop colonnade-pillar-api.*stop colonnade-audit-sink/su);
  assert.match(readCommands(), /stop colonnade-audit-sink.*\^echo paused.*start colonnade-audit-sink/su);
});

test('a run that waited for the lock refuses a host that has grown meanwhile', async (t) => {
  const open = await createFolder(t);
  const single = open(['a']);
  const setLayout = (hosts: string) =>
    replaceSsh(
      t,
      single,
      `case "$*" in *.growth*) echo . ;; esac; echo ${getRootKeyId(single)}; echo systemd on ${hosts}`,
    );
  setLayout('a');
  await assertNotGrownMeanwhile(single, undefined);
  setLayout('a, b, c');
  await assert.rejects(assertNotGrownMeanwhile(single, undefined), /another run/u);
  await assert.rejects(assertNotGrownMeanwhile(open(), { phase: 'copying' }), /another run/u);
  await assertNotGrownMeanwhile(open(), undefined);
});

test('each master is named with the command that tells it of the new hosts', async (t) => {
  const site = (await createFolder(t))();
  assert.deepEqual(adviseOnGrownMasters(site), []);
  for (const id of ['east', 'west']) site.secrets.put(`masters/${id}/users.acl`, 'user');
  assert.match(
    adviseOnGrownMasters(site).join('\n'),
    /know only a.*deploy master east --installer.*deploy master west --installer/su,
  );
});
