import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { skipWithoutKube } from '@colonnade/test-support/find-kube';
import { startKube } from '@colonnade/test-support/kube';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { prepareFolders } from './operator-folder.ts';

test("two operators share the cluster's copy of their folder, and a stale one does not replace it", {
  skip: (await skipWithoutKube()) || skipWithoutPrograms('age', 'kubectl'),
}, async (t) => {
  await using kube = await startKube();
  const KUBECONFIG = path.join(kube.dir, 'kubeconfig');
  const cluster = { server: kube.url, 'certificate-authority-data': btoa(kube.ca) };
  const kubeconfig = {
    clusters: [{ name: 'test', cluster }],
    users: [{ name: 'test', user: { token: 'admin-token' } }],
    contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
    'current-context': 'test',
  };
  writeFileSync(KUBECONFIG, JSON.stringify(kubeconfig));
  const { key, openFolder } = await prepareFolders(t, { KUBECONFIG });
  const first = openFolder('first');
  const second = openFolder('second');
  const kubectl = `kubectl --kubeconfig ${KUBECONFIG} --cache-dir ../cache -n pillars`;
  const applySecrets = `${kubectl} apply -f out/secrets.yaml`;
  const listCopy = () =>
    first.sh(`${kubectl} get secret operator-folder -o 'jsonpath={.data.operator-folder\\.tar\\.age}' |
base64 -d | age -d -i ../key -o ../copy.tar; tar -tf ../copy.tar; rm ../copy.tar`);
  const url = 'https://pillars.example';
  const config = { kubernetes: 'pillars', image: 'i', url, size: 'small', backup: { to: [key] } };
  first.writeConfig(config);
  assert.doesNotMatch(await first.run('deploy files out --recovery-key ../key'), /encrypted copy/u);
  await first.sh(`${kubectl} apply -f out/namespace.yaml -f out/crypto-kms.yaml; ${applySecrets}`);

  second.writeConfig(config);
  await second.assertRefused('deploy recover', /is encrypted: add --recovery-key/u);
  await second.run('deploy recover --recovery-key ../key');
  assert.doesNotMatch(await second.run('deploy files out'), /encrypted copy/u);
  await second.sh('diff -r out ../first/out');

  // With these files, the master counts as registered, so the command needs no API.
  await first.sh(`mkdir -p secrets/masters/east; cd secrets/masters/east
echo x >token; echo x >redis-password; echo 'user master-east on' >users.acl`);
  assert.doesNotMatch(await first.run('deploy master east'), /encrypted copy/u);
  assert.match(await listCopy(), /masters\/east\/colonnade\.conf/u);

  assert.match(
    await second.run('deploy files out'),
    /was not updated.* secrets\/masters\/east\/.*\/first at /u,
  );
  await second.sh(applySecrets);
  assert.match(await listCopy(), /masters\/east\/colonnade\.conf/u);
  await second.run('deploy recover --recovery-key ../key');
  assert.doesNotMatch(await second.run('deploy files out'), /encrypted copy/u);

  // Removing what the folder has had is an edit.
  await second.sh('rm -r secrets/masters/east');
  assert.doesNotMatch(await second.run('deploy files out'), /encrypted copy/u);
  await second.sh(applySecrets);
  assert.doesNotMatch(await listCopy(), /masters\/east/u);

  await kube.stopApiserver(1000);
  await first.sh('rm secrets/masters/east/colonnade.conf');
  assert.match(await first.run('deploy master east'), /was not updated.*kubectl.*apply DIR\/secrets\.yaml/u);
});
