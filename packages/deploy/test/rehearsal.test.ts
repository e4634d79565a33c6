import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { type TestContext, test } from 'node:test';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { tempDir } from '@colonnade/test-support/temp';
import { announceRestore } from '../src/backup/announce.ts';
import { type BackupManifest, writeManifest } from '../src/backup/manifest.ts';
import { buildInstanceFiles } from '../src/config/files.ts';
import { listInstances, openInstallation } from '../src/installation.ts';
import { getClientUrl, isRehearsal, recordProduction, recordRehearsalDatabase } from '../src/rehearsal.ts';
import { assertExternalDatabaseMatchesHosts } from '../src/servers/external-mongodb.ts';
import { writeDeploymentFiles } from '../src/write-files.ts';

const skip = skipWithoutPrograms('openssl');
const inNamespace = (name: string) => `kubernetes: ${name}\nimage: i\nurl: https://k.invalid\nsize: small`;

/** Every call of `open` replaces the colonnade.yaml of one folder. By default, the backup is like one of 0.7.0. */
async function prepare(t: TestContext, metadata: Partial<BackupManifest> = {}) {
  const temp = await tempDir('rehearsal');
  t.after(() => temp[Symbol.asyncDispose]());
  const backup = path.join(temp.path, 'backup');
  mkdirSync(backup);
  const created_at = new Date().toISOString();
  await writeManifest(backup, { version: '0.7.0', created_at, root_key: '', streams: [], ...metadata });
  const open = (text: string, isProduction = false) => {
    const file = path.join(temp.path, 'colonnade.yaml');
    writeFileSync(file, text);
    return openInstallation(file, {
      version: '1',
      signal: t.signal,
      print() {},
      createSecrets: true,
      isProduction,
    });
  };
  const judge = async (text: string, flag?: 'production' | 'rehearsal') => {
    const site = open(text, flag === 'production');
    await announceRestore(site, backup, { replace: false, rehearsal: flag === 'rehearsal' });
    return isRehearsal(site) ? 'rehearsal' : 'production';
  };
  return { open, judge, out: path.join(temp.path, 'out') };
}

for (const [own, other] of [
  ['hosts: [a]', 'hosts: [b]'],
  [inNamespace('pillars'), inNamespace('practice')],
] as const) {
  test(`without a record, only ${own.split('\n')[0]} is production unasked`, { skip }, async (t) => {
    const { open, judge } = await prepare(t);
    const site = open(own);
    for (const instance of listInstances(site, ['nats'])) buildInstanceFiles(site, instance);
    assert.equal(await judge(own), 'production');
    await assert.rejects(judge(own, 'rehearsal'), /is where production runs/u);
    await assert.rejects(judge(other), /nothing was changed.*--production.*--rehearsal/u);
    assert.equal(await judge(other, 'production'), 'production');
    assert.equal(await judge(other, 'rehearsal'), 'rehearsal');
    assert.deepEqual([await judge(other), await judge(own)], ['rehearsal', 'production']);
  });
}

test('with only the root key, a restore must be told what it is, unless it is of a trial', async (t) => {
  const config = 'hosts: [b]\nurl: https://production.invalid';
  const { open, judge } = await prepare(t);
  await assert.rejects(judge(config), /--production.*--rehearsal/u);
  assert.equal(await judge(config, 'rehearsal'), 'rehearsal');
  assert.equal(getClientUrl(open(config)), 'https://b:8443');
  const trial = await prepare(t, { trial: { root_key_file: 'key', has_sample: false } });
  assert.equal(await trial.judge(config), 'production');
});

test('a rehearsal gets no outside database but the one that its restore filled', { skip }, async (t) => {
  const { open, out } = await prepare(t);
  const configure = (hosts: string, database: string) =>
    `hosts: [${hosts}]\nnotify: cat\nmongodb: mongodb://db.invalid/${database}`;
  const production = open(configure('a, b, c', 'real'));
  for (const user of ['admin', 'pillar-api', 'pillar-merger']) production.secrets.put(`mongodb-${user}`, 'x');
  recordProduction(production);
  recordRehearsalDatabase(production);
  recordRehearsalDatabase(open(configure('d, e, f', 'practice')));
  const copy = open(configure('d, e, f', 'real'));
  const refusal = /this is a rehearsal, and the database real may be production's/u;
  assert.throws(() => writeDeploymentFiles(copy, out), refusal);
  await assert.rejects(assertExternalDatabaseMatchesHosts(copy, [], [], true), refusal);
  for (const site of [open(configure('d, e, f', 'practice?tls=true')), { ...copy, isProduction: true }])
    await assertExternalDatabaseMatchesHosts(site, [], [], true);
});
