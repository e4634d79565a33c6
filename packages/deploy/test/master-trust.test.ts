import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { type TestContext, test } from 'node:test';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { tempDir } from '@colonnade/test-support/temp';
import { buildRedisFiles, buildSentinelFiles } from '../src/config/redis.ts';
import { openInstallation } from '../src/installation.ts';
import { listMastersRejectingNewCertificates, listMastersWithOldCa } from '../src/master-trust.ts';
import { renewSecrets } from '../src/renew.ts';
import { writeDeploymentFiles } from '../src/write-files.ts';

const skip = skipWithoutPrograms('openssl');

/** Sets up three hosts with certificates, and two masters (east and west) that have the CA. */
async function install(t: TestContext) {
  const dir = await tempDir('master-trust');
  t.after(() => dir[Symbol.asyncDispose]());
  const file = path.join(dir.path, 'colonnade.yaml');
  writeFileSync(file, 'hosts: [a.example, b.example, c.example]');
  const messages: string[] = [];
  const print = (text: string) => messages.push(text);
  const site = openInstallation(file, { version: '1', signal: t.signal, print, createSecrets: true });
  const { secrets } = site;
  for (const host of site.hosts)
    for (const buildFiles of [buildRedisFiles, buildSentinelFiles]) buildFiles(site, host);
  const copyCaToMaster = (id: string) => secrets.put(`masters/${id}/ca.crt`, secrets.get('ca.crt'));
  for (const id of ['east', 'west']) {
    secrets.put(`masters/${id}/users.acl`, `user master-${id}`);
    copyCaToMaster(id);
  }
  return { site, secrets, copyCaToMaster, messages };
}

test('a master has an old CA until its files are rewritten', { skip }, async (t) => {
  const { site, secrets, copyCaToMaster } = await install(t);
  assert.deepEqual(listMastersWithOldCa(site), []);
  renewSecrets(secrets, ['ca.key']);
  assert.deepEqual(listMastersWithOldCa(site), ['east', 'west']);
  copyCaToMaster('east');
  assert.deepEqual(listMastersWithOldCa(site), ['west']);
});

test('a master without a copy of the CA counts only after the CA has changed', { skip }, async (t) => {
  const { site, secrets, copyCaToMaster } = await install(t);
  secrets.remove('masters/west/ca.crt');
  assert.deepEqual(listMastersWithOldCa(site), []);
  renewSecrets(secrets, ['ca.key']);
  copyCaToMaster('east');
  assert.deepEqual(listMastersWithOldCa(site), ['west']);
});

test('a master is cut off only if Redis or a Sentinel gets a new certificate', { skip }, async (t) => {
  const { site, secrets, copyCaToMaster } = await install(t);
  assert.deepEqual(listMastersRejectingNewCertificates(site, ['redis-a.example.key']), []);
  assert.deepEqual(listMastersRejectingNewCertificates(site, ['ca.key']), []);
  assert.deepEqual(listMastersRejectingNewCertificates(site, ['ca.key', 'redis-a.example.key']), [
    'east',
    'west',
  ]);
  renewSecrets(secrets, ['ca.key']);
  copyCaToMaster('east');
  assert.deepEqual(listMastersRejectingNewCertificates(site, ['nats-a.example.crt']), []);
  assert.deepEqual(listMastersRejectingNewCertificates(site, ['redis-b.example.crt']), ['west']);
  secrets.remove('sentinel-c.example.crt');
  assert.deepEqual(listMastersRejectingNewCertificates(site, []), ['west']);
});

test('an expired certificate also counts as new', { skip }, async (t) => {
  const { site, secrets } = await install(t);
  renewSecrets(secrets, ['ca.key']);
  t.mock.timers.enable({ apis: ['Date'], now: Date.now() + 3652 * 86_400_000 });
  assert.deepEqual(listMastersRejectingNewCertificates(site, []), ['east', 'west']);
});

test('deploy files warns about each master with an old CA', { skip }, async (t) => {
  const { site, secrets, copyCaToMaster, messages } = await install(t);
  secrets.get('root-key');
  const collectWarnings = (...renewed: string[]) => {
    writeDeploymentFiles(site, path.join(site.dir, 'out'), renewed);
    return messages.splice(0).flatMap((text) => /master (\w+) has an earlier CA/u.exec(text)?.[1] ?? []);
  };
  assert.deepEqual(collectWarnings(), []);
  assert.deepEqual(collectWarnings('ca.key'), ['east', 'west']);
  copyCaToMaster('east');
  assert.deepEqual(collectWarnings(), ['west']);
});
