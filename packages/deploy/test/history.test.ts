import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import path from 'node:path';
import { type TestContext, test } from 'node:test';
import { tempDir } from '@colonnade/test-support/temp';
import { provision } from '../src/apply.ts';
import { requireRootKey } from '../src/backup/root-keys.ts';
import { assertAdminTokenNotReplaced, assertDataNotLost, compareWithHosts } from '../src/history/compare.ts';
import { recordDeployed, recordLatestRevision } from '../src/history/folder-record.ts';
import {
  type HostRecord,
  listPartlyRestoredHosts,
  markRestoreLoaded,
  readHostRecords,
} from '../src/history/host-records.ts';
import { appendRevision, MAX_REVISIONS, parseRevisions, type Revision } from '../src/history/revisions.ts';
import { type Installation, openInstallation } from '../src/installation.ts';
import { recoverFilesFromHosts } from '../src/recover.ts';
import { adviseOnSafeCopy } from '../src/root-key/advice.ts';
import { generateRootKey, writePrivateFile } from '../src/secrets.ts';
import { uninstall } from '../src/uninstall.ts';

const EMPTY: HostRecord = {
  host: 'a',
  hasData: false,
  hasServices: false,
  versions: [],
  revisions: [],
  restore: undefined,
};
const LOST = /nothing was changed: .*backup restore.*uninstall --delete-data/u;
const DEBUG = { settings: { all: { LOG_LEVEL: 'debug' } } };
/** Runs each host's script here, with a folder in place of its root. */
const SSH_TO_SUBFOLDERS = `#!/bin/sh
shift $(($# - 2))
sh -c "$(printf %s "$2" | sed -E "s#sudo -n##; s#([ >])/(etc|var)/#\\1$PWD/$1/\\2/#g")"`;

async function createFolder(t: TestContext) {
  const dir = await tempDir('history');
  t.after(() => dir[Symbol.asyncDispose]());
  return (config: object = {}, version = '0.9.0'): Installation => {
    const file = path.join(dir.path, 'colonnade.yaml');
    writePrivateFile(file, JSON.stringify({ hosts: ['a'], ...config }));
    return openInstallation(file, { version, signal: t.signal, print() {}, createSecrets: true });
  };
}

function apply(site: Installation, previous: readonly Revision[] = []): Revision[] {
  const revisions = appendRevision(site, previous);
  recordLatestRevision(site, revisions);
  return parseRevisions(JSON.stringify(revisions));
}

/** Compares with a cluster whose first host was replaced. */
const compare = (site: Installation, record: Partial<HostRecord>): string =>
  compareWithHosts(site, [EMPTY, { ...EMPTY, hasData: true, ...record }], [])
    .map(({ warning }) => warning)
    .join('\n');

function useSsh(t: TestContext, site: Installation, script: string): void {
  writePrivateFile(path.join(site.dir, 'bin/ssh'), script, 0o700);
  const { PATH } = process.env;
  process.env.PATH = `${site.dir}/bin:${PATH}`;
  t.after(() => {
    process.env.PATH = PATH;
  });
}

test('a folder with an admin token that has been replaced is refused, however long ago that was', async (t) => {
  const open = await createFolder(t);
  const { secrets } = open();
  const oldToken = secrets.adminToken();
  let revisions = apply(open());
  const check = () => assertAdminTokenNotReplaced(open(), [EMPTY, { ...EMPTY, revisions }]);
  secrets.remove('admin-token');
  secrets.adminToken();
  assert.doesNotThrow(check, "an interrupted renewal, or the operator's own token");
  for (let patch = 0; patch <= MAX_REVISIONS; patch++) revisions = apply(open({}, `0.9.${patch}`), revisions);
  assert.doesNotThrow(check, 'the current token');
  secrets.put('admin-token', oldToken);
  assert.throws(check, /nothing was changed: .*admin-token is out of date.*deploy recover/u);
  revisions = apply(open({}, `0.9.${MAX_REVISIONS}`), revisions);
  assert.doesNotThrow(check, 'a restore has gone back to the time of that token');
});

test('after an interrupted renewal, recover takes the new admin token, or reports that it is lost', async (t) => {
  const site = (await createFolder(t))({ hosts: ['a', 'b', 'c'], instances: { 'crypto-kms': 2 } });
  const { secrets } = site;
  useSsh(t, site, SSH_TO_SUBFOLDERS);
  const oldToken = secrets.adminToken();
  const first = apply(site);
  secrets.remove('admin-token');
  const newToken = secrets.adminToken();
  const history = JSON.stringify(apply(site, first));
  secrets.remove('admin-token');
  const install = (host: string, token: string) => {
    const files = {
      'history.json': history,
      'started/crypto-kms': 'digest',
      'crypto-kms/kms-root-key': secrets.rootKey(),
      'crypto-kms/bootstrap-token': token,
    };
    for (const [name, text] of Object.entries(files))
      writePrivateFile(path.join(site.dir, host, 'etc/colonnade', name), text);
  };
  install('a', oldToken);
  assert.deepEqual((await recoverFilesFromHosts(site)).lost, ['admin-token']);
  install('b', newToken);
  await recoverFilesFromHosts(site);
  assert.equal(secrets.find('admin-token'), newToken);
});

test('empty hosts mean lost data only if the folder has been deployed', async (t) => {
  const site = (await createFolder(t))();
  writePrivateFile(path.join(site.dir, 'cli.env'), '');
  const check = (record: Partial<HostRecord> = {}) =>
    assertDataNotLost(site, [EMPTY, { ...EMPTY, ...record }]);
  assert.doesNotThrow(check, 'starting over without the secrets');
  assert.throws(() => check({ hasServices: true }), LOST, 'a host remembers its services');
  site.secrets.rootKey();
  assert.throws(check, LOST, 'a folder without the record');
  recordDeployed(site, false);
  assert.doesNotThrow(check, 'an interrupted first apply');
  recordDeployed(site, true);
  rmSync(path.join(site.dir, 'cli.env'));
  assert.throws(check, LOST, 'a safe copy');
  assert.doesNotThrow(() => check({ hasData: true }), 'another host has the data');
});

test('a confirmed uninstall that deletes the data allows one empty estate', async (t) => {
  const site = (await createFolder(t))();
  // An empty host has nothing to print.
  useSsh(t, site, '#!/bin/sh');
  site.secrets.rootKey();
  site.secrets.put('masters/east/token', 'token');
  const check = () => assertDataNotLost(site, [EMPTY]);
  const decline = (effect: string) => Promise.reject(new Error(effect));
  await uninstall(site, { deleteData: false, confirm: decline });
  await assert.rejects(uninstall(site, { deleteData: true, confirm: decline }), /give up the lost data/u);
  assert.throws(check, LOST);
  await uninstall(site, { deleteData: true, async confirm() {} });
  assert.doesNotThrow(check);
  recordDeployed(site, false);
  assert.doesNotThrow(check, 'an interrupted apply');
  recordDeployed(site, true);
  assert.throws(check, LOST, 'a later loss');
});

test("a folder is stale only if it would undo another folder's changes", async (t) => {
  const mine = await createFolder(t);
  const theirs = await createFolder(t);
  const addHook = ({ dir }: Installation) => writePrivateFile(path.join(dir, 'hooks.d/event/hook'), 'true');
  addHook(theirs());
  const revisions = apply(theirs(DEBUG), apply(mine()));
  assert.match(
    compare(mine({ exchange: true }), { revisions }),
    /changes to settings\.all\.LOG_LEVEL(,| and) hooks\.d\/event\/hook\. /u,
  );
  assert.equal(compare(theirs(), { revisions }), '', 'taking back their own change');
  const checkout = await createFolder(t);
  assert.match(compare(checkout(), { revisions }), /out of date/u, 'a copy without a record');
  addHook(checkout());
  assert.equal(compare(checkout(DEBUG), { revisions }), '', 'the same files');
  assert.equal(compare(checkout({ ...DEBUG, exchange: true }), { revisions }), '', 'a later commit');
  assert.deepEqual(apply(checkout({ ...DEBUG, ssh: ['-4'] }), revisions), revisions);
  apply(theirs({ exchange: true }), revisions);
  assert.equal(compare(theirs(), { revisions }), '', 'an apply that never reached the hosts');
});

test('a damaged history counts as empty', () => {
  for (const text of ['', '[{', '{}', '[1]']) assert.deepEqual(parseRevisions(text), []);
});

test('a new root key outdates the safe copy, whose other secrets stay useful', async (t) => {
  const site = (await createFolder(t))();
  site.secrets.rootKey();
  assert.deepEqual(adviseOnSafeCopy(site), []);
  const manifest = { root_key: 'newer', files: { 'root-key.age': '' } };
  await assert.rejects(requireRootKey(site, site.dir, manifest as never), /move only root-key\*/u);
  site.secrets.put('old-root-key', generateRootKey());
  assert.match(adviseOnSafeCopy(site).join(), /safe copy .* is outdated/u);
});

test('a leftover mark never gives up data that the services have used', async (t) => {
  const site = (await createFolder(t))({ hosts: ['a', 'b', 'c'] });
  useSsh(t, site, SSH_TO_SUBFOLDERS);
  const listAfterWriting = async (host: string, file: string, text = '') => {
    writePrivateFile(path.join(site.dir, host, 'etc/colonnade/started', file), text);
    return listPartlyRestoredHosts(await readHostRecords(site));
  };
  assert.deepEqual(await listAfterWriting('a', '.restore', 'starting 1'), []);
  assert.deepEqual(await listAfterWriting('b', '.restore', 'loading 1'), ['a', 'b']);
  writePrivateFile(path.join(site.dir, 'b/var/lib/colonnade/file'), '');
  await assert.rejects(markRestoreLoaded({ ...site, hosts: ['b'] }, '1'), /another restore has taken over/u);
  assert.deepEqual(await listAfterWriting('b', 'nats'), ['a', 'b']);
  assert.deepEqual(await listAfterWriting('a', 'pillar-api'), ['b']);
  assert.deepEqual(await listAfterWriting('c', '.restore', 'loading 1'), ['b', 'c']);
  assert.deepEqual(await listAfterWriting('b', 'audit-sink'), [], 'the services have started');
});

test('the provisioning pod does not complete a partial restore', async (t) => {
  const open = await createFolder(t);
  const site = open({ hosts: undefined, kubernetes: 'c', image: 'i:1', url: 'https://c.example' });
  site.secrets.put('restore', 'loading');
  await assert.rejects(provision(site), /a restore to c has not finished/u);
});
