// In Kubernetes, each volume has a file that names its installation. The pods' start scripts run here on plain folders.
import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { LAST_RELEASE, RELEASES } from '@colonnade/test-support/releases';
import { soakTest } from '@colonnade/test-support/soak-test';
import { parseAllDocuments } from 'yaml';
import { openShell, runOrFail, type Shell, THIS_VERSION } from '../compatibility/shell.ts';

const CONFIG = '{kubernetes: c, image: "i:1", url: "https://c.example", size: small}';

/** Writes the manifests of the installation in `folder`, and starts its first NATS pod on the test's only volume. */
async function startPod(shell: Shell, folder: string): Promise<string> {
  await runOrFail(
    shell,
    `rm -rf pod/secret ${folder}/out; mkdir -p ${folder} pod/{secret,etc/colonnade/nats,var/lib/colonnade}
cd ${folder}; echo '${CONFIG}' > colonnade.yaml; colonnade deploy files out`,
  );
  const readManifests = async (name: string) =>
    parseAllDocuments(await readFile(path.join(shell.dir, folder, 'out', name), 'utf8')).map((document) =>
      document.toJS(),
    );
  const pod = path.join(shell.dir, 'pod');
  const { data } = (await readManifests('secrets.yaml')).find((secret) => secret.metadata.name === 'nats');
  for (const [key, text] of Object.entries({ ...data, '0.start': btoa('echo started') }))
    await writeFile(path.join(pod, 'secret', key), atob(String(text)));
  const { metadata, spec } = (await readManifests('nats.yaml')).find(({ kind }) => kind === 'StatefulSet')
    .spec.template;
  const script = spec.containers[0].command[2].replaceAll(
    /\/(?:secret|former|etc\/colonnade|var\/lib\/colonnade)\//gu,
    `${pod}$&`,
  );
  const variables = `POD_NAME=nats-0 FILES_DIGEST=${metadata.annotations['colonnade/files']}`;
  return await runOrFail(shell, `${variables}; sleep() { echo waiting; exit; }\n${script}`);
}

async function checkOwner(commit: string): Promise<void> {
  await using resources = new AsyncDisposableStack();
  const shell = await openShell(commit, {}, resources);
  assert.equal(await startPod(shell, 'ours'), 'started\n');
  await shell.selectVersion(THIS_VERSION);
  assert.equal(await startPod(shell, 'theirs'), 'waiting\n');
  assert.equal(await startPod(shell, 'ours'), 'started\n');
}

const skip = skipWithoutPrograms('openssl');

test('a volume of the last release accepts only its own installation after an upgrade', { skip }, () =>
  checkOwner(LAST_RELEASE),
);

soakTest('so does a volume of 0.6', () => checkOwner(RELEASES['0.6']));
