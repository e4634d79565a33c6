// Compares the `secrets` folder with what the hosts were given. test/deploy does the same with real hosts.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readdirSync, renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { after, test } from 'node:test';
import { createUserNkey } from '@colonnade/bus';
import { tempDir } from '@colonnade/test-support/temp';
import { compareSecrets, listInstalledCredentials } from '../src/compare-secrets.ts';
import { buildInstanceFiles } from '../src/config/files.ts';
import { extractCredentials } from '../src/credentials.ts';
import { createFirstInstallSecrets } from '../src/first-install.ts';
import { type InstalledInstance, listDroppedHosts } from '../src/hosts/installed.ts';
import { listInstances, openInstallation } from '../src/installation.ts';
import { renewSecrets, requireRenewableSecrets } from '../src/renew.ts';

const dir = await tempDir('credentials');
after(() => dir[Symbol.asyncDispose]());

function open(hosts: string) {
  const file = path.join(dir.path, 'colonnade.yaml');
  writeFileSync(file, `hosts: [${hosts}]\nexchange: true`);
  return openInstallation(file, {
    version: '1',
    signal: new AbortController().signal,
    print() {},
    createSecrets: true,
  });
}

const site = open('a.example, b.example, c.example, d.example');
const { secrets } = site;
createFirstInstallSecrets(secrets);
secrets.get('mongodb-admin');
const installed: InstalledInstance[] = listInstances(site).map((instance) => ({
  ...instance,
  files: buildInstanceFiles(site, instance),
  started: '',
}));
const credentials = listInstalledCredentials(site, installed);
const names = readdirSync(secrets.path('')).filter((name) => name !== '.gitignore');
const NO_DIFFERENCES = { lost: [], changed: [], notes: [] };

/** Runs the comparison with one file removed or changed. */
function compareWith(name: string, text?: string) {
  const backupFile = path.join(dir.path, 'kept');
  renameSync(secrets.path(name), backupFile);
  try {
    if (text !== undefined) secrets.put(name, text);
    return compareSecrets(site, credentials);
  } finally {
    renameSync(backupFile, secrets.path(name));
  }
}

test('reports a missing credential as lost, and any other missing file in a note', () => {
  assert.deepEqual(compareSecrets(site, credentials), NO_DIFFERENCES);
  assert.ok(names.length > 60);
  for (const name of names) {
    const { lost, notes } = compareWith(name);
    const isOptional = /ca\.key$|\.example\.crt$/u.test(name);
    assert.deepEqual(lost, isOptional ? [] : [name]);
    assert.deepEqual(
      notes.map((note) => note.name),
      isOptional ? [name] : [],
    );
  }
});

test('an old bridge key and a client secret that the hosts still hold may be removed', () => {
  const host = 'a.example';
  const removed = [
    ...extractCredentials({ part: 'pillar-merger', host }, { 'old-bridge-key': 'former' }),
    ...extractCredentials({ part: 'pillar-api', host }, { 'oidc-client-secret': 'former' }),
  ];
  assert.equal(removed.length, 2);
  assert.deepEqual(compareSecrets(site, [...credentials, ...removed]), NO_DIFFERENCES);
});

test('reports each changed credential that the hosts can detect', () => {
  for (const name of names.filter(
    (candidate) => !/ca\.key$|\.example\.crt$|^mongodb-admin$/u.test(candidate),
  )) {
    const otherValue = name.endsWith('.nk') ? createUserNkey().seed : 'other'.repeat(9);
    assert.deepEqual(compareWith(name, otherValue).changed, [name]);
  }
});

test("recovers every file from the hosts, except the operator's and the CAs' keys", () => {
  const recoverable = credentials.filter(({ text }) => text !== undefined);
  for (const { name, text } of recoverable) assert.equal(text, secrets.get(name), name);
  assert.deepEqual(
    names.filter((name) => !recoverable.some((credential) => credential.name === name)),
    [
      'backup.nk',
      'ca.key',
      'exchange-routes-ca.key',
      'mongodb-admin',
      'operator.nk',
      'peers.nk',
      'provisioner.nk',
      'redis-admin',
      'routes-ca.key',
      'tls-rotator.nk',
    ],
  );
});

test("finds a dropped host in the proxies' configuration", () => {
  assert.deepEqual(listDroppedHosts(site, installed), []);
  assert.deepEqual(listDroppedHosts(open('a.example, b.example, c.example'), installed), ['d.example']);
});

test('explains why a file cannot be renewed', () => {
  requireRenewableSecrets(secrets, ['ca.key', 'redis-merger', 'proxy-a.example.key'], names);
  for (const [name, reason] of [
    ['old-root-key', /could not decrypt any secret/u],
    ['masters', /deploy master/u],
    ['routes-ca.crt', /renew routes-ca\.key instead/u],
    ['redis', /uses no such file/u],
  ] as const)
    assert.throws(() => requireRenewableSecrets(secrets, [name], names), reason);
  const withoutSigner = { ...secrets, has: (name: string) => name !== 'ca.key' };
  assert.throws(
    () => requireRenewableSecrets(withoutSigner, ['proxy-a.example.key'], names),
    /ca\.key is not there/u,
  );
});

test('a renewed CA file verifies both old and new certificates', () => {
  const previousCa = secrets.get('ca.crt');
  renewSecrets(secrets, ['ca.key', 'proxy-a.example.key']);
  buildInstanceFiles(site, { part: 'proxy', host: 'a.example' });
  const verify = (ca: string, name: string) =>
    execFileSync('openssl', ['verify', '-CAfile', secrets.path(ca), secrets.path(name)], { stdio: 'pipe' });
  verify('ca.crt', 'proxy-a.example.crt');
  verify('ca.crt', 'proxy-b.example.crt');
  secrets.put('old.crt', previousCa);
  assert.throws(() => verify('old.crt', 'proxy-a.example.crt'));
});
