// Compares the operator's `files` and `hooks.d` with those on the hosts or in a backup. test/deploy does the same with
// real hosts.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { type TestContext, test } from 'node:test';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { tempDir } from '@colonnade/test-support/temp';
import { restoreOperatorFiles } from '../src/backup/operator-files.ts';
import { compareSecrets, listInstalledCredentials } from '../src/compare-secrets.ts';
import { buildInstanceFiles } from '../src/config/files.ts';
import { createFirstInstallSecrets } from '../src/first-install.ts';
import { computeDesiredInstanceState } from '../src/hosts/install.ts';
import type { InstalledInstance } from '../src/hosts/installed.ts';
import { listInstances, openInstallation } from '../src/installation.ts';
import {
  listLostOperatorFiles,
  reportLostOperatorFiles,
  writeOperatorFiles,
} from '../src/lost-operator-files.ts';
import { getConfigDir, isService } from '../src/parts.ts';
import { describeInstanceChange } from '../src/plan.ts';
import { requireReferencedFiles } from '../src/referenced-files.ts';
import { writePrivateFile } from '../src/secrets.ts';
import { writeDeploymentFiles } from '../src/write-files.ts';

const skip = skipWithoutPrograms('openssl');

const CONFIG_YAML = `hosts: [a.example]
settings:
  pillar-api: {EXCHANGE_KEY_FILE: /etc/colonnade/pillar-api/exchange-key}
  crypto-kms: {PIN_FILE: /etc/colonnade/crypto-kms/pin, OUR_CA: /etc/colonnade/crypto-kms/nats-ca}
sign_in: {people: {issuer: "https://id.example", client_id: colonnade, roles: [{group: a, role: admin}]}}`;

const OPERATOR_FILES = [
  { name: 'files/audit-sink/policy.1', text: 'rules: []\r\n\n', mode: '600' },
  { name: 'files/crypto-kms/pin', text: '1234', mode: '600' },
  { name: 'files/pillar-api/exchange-key', text: 'of an exchange elsewhere', mode: '600' },
  { name: 'hooks.d/pillar-changed/10-note', text: '#!/bin/sh\n', mode: '700' },
  { name: "hooks.d/pillar-changed/it's $odd.txt", text: 'read me', mode: '600' },
];

/** Creates a folder with all the files in `OPERATOR_FILES`, and builds the files that `apply` would put on its host. */
async function install(t: TestContext) {
  const dir = await tempDir('own-files');
  t.after(() => dir[Symbol.asyncDispose]());
  const getPath = (name: string) => path.join(dir.path, name);
  writeFileSync(getPath('colonnade.yaml'), CONFIG_YAML);
  for (const { name, text, mode } of OPERATOR_FILES)
    writePrivateFile(getPath(name), text, Number.parseInt(mode, 8));
  const messages: string[] = [];
  const site = openInstallation(getPath('colonnade.yaml'), {
    version: '1',
    signal: new AbortController().signal,
    print: (text) => messages.push(text),
    createSecrets: true,
  });
  createFirstInstallSecrets(site.secrets);
  site.secrets.put('oidc-client-secret', 'from-the-issuer');
  const installed: InstalledInstance[] = listInstances(site).map((instance) => ({
    ...instance,
    files: buildInstanceFiles(site, instance),
    started: '',
  }));
  const remove = (name: string) => rmSync(getPath(name), { recursive: true });
  return { site, installed, messages, getPath, remove };
}

test("recovers all of the operator's files from the hosts, and nothing else", { skip }, async (t) => {
  const { site, installed, getPath, remove } = await install(t);
  assert.deepEqual(listLostOperatorFiles(site, installed), []);
  remove('files');
  remove('hooks.d');
  const withTempFile: InstalledInstance = {
    part: 'crypto-kms',
    host: 'a',
    files: { 'kms-root-key.77': 'k' },
    started: '',
  };
  const lost = listLostOperatorFiles(site, [...installed, ...installed, withTempFile]);
  assert.deepEqual(
    lost.toSorted((a, b) => a.name.localeCompare(b.name)),
    OPERATOR_FILES,
  );
  writeOperatorFiles(site, lost);
  for (const instance of installed) assert.deepEqual(buildInstanceFiles(site, instance), instance.files);
  assert.equal(statSync(getPath('files/crypto-kms/pin')).mode & 0o777, 0o600);
});

test('ignores file names from a host that point outside the folder', { skip }, async (t) => {
  const { site, installed } = await install(t);
  const changed = installed.map((instance) => ({
    ...instance,
    files: {
      ...instance.files,
      start: String(instance.files.start).replace("pillar-changed/10-note'\n", "../../x'\n"),
    },
  }));
  assert.notDeepEqual(changed, installed);
  assert.deepEqual(listLostOperatorFiles(site, changed), []);
});

test('apply reports a hook that it removes', { skip }, async (t) => {
  const { site, installed, messages, getPath, remove } = await install(t);
  remove('hooks.d/pillar-changed/10-note');
  reportLostOperatorFiles(site, installed);
  assert.deepEqual(messages, [
    `${getPath('hooks.d/pillar-changed/10-note')} is missing: apply removes it from the hosts`,
  ]);
  const runner = installed.find(({ part }) => part === 'hook-runner') as InstalledInstance;
  assert.equal(
    describeInstanceChange(computeDesiredInstanceState(site, runner, { folder: '/opt' }), runner),
    'restart: its settings changed; hooks.d/pillar-changed/10-note removed',
  );
});

test('a file named in a setting must exist, unless deploy writes it', { skip }, async (t) => {
  const { site, installed, remove } = await install(t);
  const withReferences = (...paths: string[]) => ({
    ...site,
    config: { ...site.config, settings: { all: { ANY: paths.join(' ') } } },
  });
  const services = installed.filter(({ part }) => isService(part) && part !== 'hook-runner');
  const allPaths = services.flatMap(({ part, files }) =>
    Object.keys(files).map((file) => `${getConfigDir(part)}/${file}`),
  );
  requireReferencedFiles(site, '');
  requireReferencedFiles(withReferences(...allPaths, '/etc/colonnade/crypto-kms/pin-$(hostname)'), '');
  assert.throws(
    () => requireReferencedFiles(withReferences('/etc/colonnade/crypto-kms/pun'), ''),
    /files\/crypto-kms\/pun\./u,
  );
  remove('files');
  assert.throws(() => requireReferencedFiles(site, 'Do this'), {
    code: 'misconfigured',
    message: /missing: files\/crypto-kms\/pin, files\/pillar-api\/exchange-key\. Do this$/u,
  });
});

test('deploy files warns if a referenced file is missing', { skip }, async (t) => {
  const { site, messages, getPath, remove } = await install(t);
  remove('files/crypto-kms/pin');
  writeDeploymentFiles(site, getPath('out'));
  assert.deepEqual(
    messages.filter((text) => text.includes('colonnade.yaml names')),
    ['warning: colonnade.yaml names files/crypto-kms/pin, which is missing'],
  );
});

test('apply asks before it removes the client secret from the hosts', { skip }, async (t) => {
  const { site, installed } = await install(t);
  site.secrets.remove('oidc-client-secret');
  const { changed, notes } = compareSecrets(site, listInstalledCredentials(site, installed));
  assert.deepEqual(
    [changed, notes.map(({ name }) => name)],
    [['oidc-client-secret'], ['oidc-client-secret']],
  );
  const withoutSignIn = { ...site, config: { ...site.config, sign_in: undefined } };
  assert.deepEqual(compareSecrets(withoutSignIn, listInstalledCredentials(site, installed)).changed, []);
});

/** Packs hook-runner's folder as a backup does, after `script` has run in it. */
function backUp(dir: string, script: string): string {
  mkdirSync(path.join(dir, 'state'), { recursive: true });
  execFileSync('sh', ['-ec', `cd state; ${script}; tar -czf ../hook-runner.tar.gz -C . .`], { cwd: dir });
  return dir;
}

const THREE_HOOKS = `mkdir -p hooks.d/a; echo one >hooks.d/a/deployed; chmod 700 hooks.d/a/deployed
echo two >hooks.d/a/by-hand; ln -s "$PWD/../../colonnade.yaml" hooks.d/a/link
printf '/var/lib/colonnade/hook-runner/hooks.d/a/%s\\n' deployed link >deployed-hooks`;

test('a restore without hooks.d recovers the deployed hooks from the backup, and ignores symlinks', {
  skip,
}, async (t) => {
  const { site, messages, getPath, remove } = await install(t);
  remove('hooks.d');
  await restoreOperatorFiles(site, backUp(getPath('backup'), THREE_HOOKS));
  assert.deepEqual(messages, ['took from the backup: hooks.d/a/deployed']);
  assert.equal(readFileSync(getPath('hooks.d/a/deployed'), 'utf8'), 'one\n');
  assert.equal(statSync(getPath('hooks.d/a/deployed')).mode & 0o777, 0o700);
});

test('a restore reads a backup whose folder has a colon in its name', { skip }, async (t) => {
  const { site, messages, getPath, remove } = await install(t);
  remove('hooks.d');
  backUp(getPath('localhost:1'), THREE_HOOKS);
  const before = { cwd: process.cwd(), env: process.env };
  t.after(() => {
    process.chdir(before.cwd);
    process.env = before.env;
  });
  process.chdir(site.dir);
  // GNU tar treats such a name as a remote file. Make sure that it cannot actually connect.
  process.env = { ...process.env, TAR_OPTIONS: '--rsh-command=/bin/false' };
  await restoreOperatorFiles(site, 'localhost:1');
  assert.deepEqual(messages, ['took from the backup: hooks.d/a/deployed']);
});

test('a restore leaves an existing hooks.d alone, and reports what is missing', { skip }, async (t) => {
  const { site, messages, getPath } = await install(t);
  await restoreOperatorFiles(site, backUp(getPath('empty'), 'true'));
  assert.deepEqual(messages, []);
  site.secrets.remove('oidc-client-secret');
  await restoreOperatorFiles(site, backUp(getPath('backup'), THREE_HOOKS));
  assert.match(
    messages.join('\n'),
    /leaves them out: hooks\.d\/a\/deployed\nwarning: .*oidc-client-secret is missing/u,
  );
  assert.equal(existsSync(getPath('hooks.d/a')), false);
});

const VETO = 'hooks.d/policy-generation-node-ready/check';
const VETO_HOOKS = `for hook in ${VETO} hooks.d/node-pre-deletion/keep hooks.d/pillar-changed/note; do
  mkdir -p "$(dirname $hook)"; echo 'exit 1' >$hook; chmod 700 $hook
  echo /var/lib/colonnade/hook-runner/$hook >>deployed-hooks
done`;

test('a restore adds the hooks that can veto to an existing hooks.d', { skip }, async (t) => {
  const { site, messages, getPath } = await install(t);
  await restoreOperatorFiles(site, backUp(getPath('backup'), VETO_HOOKS));
  assert.equal(statSync(getPath(VETO)).mode & 0o777, 0o700);
  assert.match(messages.join('\n'), /^took from the backup: \S+\/keep, \S+\/check\n.*out: \S+\/note$/u);
});

test('a restore leaves out a veto that is disabled, and all if hooks.d is empty', { skip }, async (t) => {
  const { site, getPath, remove } = await install(t);
  const backup = backUp(getPath('backup'), VETO_HOOKS);
  writePrivateFile(getPath(`${VETO}.disabled`), '');
  await restoreOperatorFiles(site, backup);
  assert.equal(existsSync(getPath(VETO)), false);
  remove('hooks.d');
  mkdirSync(getPath('hooks.d'));
  await restoreOperatorFiles(site, backup);
  assert.deepEqual(readdirSync(getPath('hooks.d')), []);
});
