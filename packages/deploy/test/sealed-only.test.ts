import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { type TestContext, test } from 'node:test';
import { tempDir } from '@colonnade/test-support/temp';
import { evaluateChecklist } from '../src/checklist.ts';
import { buildServiceFiles } from '../src/config/services.ts';
import { extractCredentials } from '../src/credentials.ts';
import { createFirstInstallSecrets } from '../src/first-install.ts';
import { createMissingSecrets } from '../src/hosts/prepare.ts';
import { type Installation, openInstallation } from '../src/installation.ts';
import { renewSecrets } from '../src/renew.ts';
import { listCommandPodSecretFiles } from '../src/runtimes/kubernetes/pods.ts';
import { withLostSecretGuard } from '../src/secret-tracking.ts';
import { writeDeploymentFiles } from '../src/write-files.ts';

const MERGER = { part: 'pillar-merger', host: 'a' } as const;

async function createFolder(t: TestContext) {
  const dir = await tempDir('sealed-only');
  t.after(() => dir[Symbol.asyncDispose]());
  return (settings = {}, place: object = { hosts: ['a'] }) => {
    const file = path.join(dir.path, 'colonnade.yaml');
    writeFileSync(file, JSON.stringify({ ...place, settings }));
    return openInstallation(file, { version: '1', signal: t.signal, print() {}, createSecrets: true });
  };
}

function isSealedRequired(site: Installation): boolean {
  const { start = '' } = buildServiceFiles(site, MERGER.part, MERGER.host);
  const isRequired = start.includes("BRIDGE_REQUIRE_SEALED='true'");
  assert.equal(evaluateChecklist(site, []).join().includes('accept plain requests'), !isRequired);
  return isRequired;
}

test('a new installation refuses plain requests, unless it answers Salt.Box or says otherwise', async (t) => {
  const open = await createFolder(t);
  createFirstInstallSecrets(open().secrets);
  assert.equal(isSealedRequired(open()), true);
  assert.equal(isSealedRequired(open({ 'pillar-merger': { SALT_BOX_REDIS_URL: 'redis://b' } })), false);
  assert.equal(isSealedRequired(open({ all: { BRIDGE_REQUIRE_SEALED: false } })), false);
});

test('the first manifests for Kubernetes refuse plain requests', async (t) => {
  const place = {
    kubernetes: 'pillars',
    size: 'small',
    image: 'colonnade:1',
    url: 'https://pillars.example',
  };
  const site = (await createFolder(t))({}, place);
  writeDeploymentFiles(site, path.join(site.dir, 'out'));
  const secrets = readFileSync(path.join(site.dir, 'out/secrets.yaml'), 'utf8');
  const start = /name: pillar-merger\n.*? 0\.start: (\S+)/su.exec(secrets)?.[1] ?? '';
  assert.match(atob(start), /BRIDGE_REQUIRE_SEALED='true'/u);
});

test('an installation that accepted plain requests still does after a restore and an upgrade', async (t) => {
  const open = await createFolder(t);
  createFirstInstallSecrets(open().secrets, false);
  assert.equal(isSealedRequired(open()), false);
  createFirstInstallSecrets(open().secrets);
  assert.equal(isSealedRequired(open()), false);
  assert.equal(isSealedRequired(open({ all: { BRIDGE_REQUIRE_SEALED: true } })), true);
});

test('renewing secrets neither starts nor ends the refusal of plain requests', async (t) => {
  for (const isSealedOnly of [false, true]) {
    const site = (await createFolder(t))();
    createFirstInstallSecrets(site.secrets, isSealedOnly);
    site.secrets.put('masters/east/users.acl', 'user master-east');
    assert.equal(isSealedRequired(site), isSealedOnly);
    renewSecrets(site.secrets, ['redis-merger', 'provisioner.nk', ...(isSealedOnly ? ['sealed-only'] : [])]);
    createMissingSecrets(site);
    assert.equal(isSealedRequired(site), isSealedOnly);
  }
});

test("the record survives the loss of its file, and reaches doctor's pod", async (t) => {
  const site = (await createFolder(t))();
  withLostSecretGuard(site, [], () => createFirstInstallSecrets(site.secrets));
  const installed = extractCredentials(MERGER, buildServiceFiles(site, MERGER.part, MERGER.host));
  assert.ok(installed.some(({ name, text }) => name === 'sealed-only' && text !== undefined));
  assert.ok(listCommandPodSecretFiles(site).includes('sealed-only'));
  site.secrets.remove('sealed-only');
  assert.equal(
    withLostSecretGuard(site, [], () => isSealedRequired(site)),
    true,
  );
});
