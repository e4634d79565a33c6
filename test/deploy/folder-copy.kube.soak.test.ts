import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { skipWithoutKube } from '@colonnade/test-support/find-kube';
import { startKube } from '@colonnade/test-support/kube';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { writeManifest } from '../../packages/deploy/src/backup/manifest.ts';
import { kubectl as runKubectl } from '../../packages/deploy/src/backup/pods.ts';
import { addFolderCopyToBackup } from '../../packages/deploy/src/folder-copy/store.ts';
import { openInstallation } from '../../packages/deploy/src/installation.ts';
import { isRehearsal } from '../../packages/deploy/src/rehearsal.ts';
import { getRootKeyId } from '../../packages/deploy/src/root-key/keys.ts';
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
  assert.match(await listCopy(), /masters\/east\/options\.yaml/u);

  assert.match(
    await second.run('deploy files out'),
    /was not updated.* secrets\/masters\/east\/.*\/first at /u,
  );
  await second.sh(applySecrets);
  assert.match(await listCopy(), /masters\/east\/options\.yaml/u);
  await second.run('deploy recover --recovery-key ../key');
  assert.doesNotMatch(await second.run('deploy files out'), /encrypted copy/u);

  // Removing what the folder has had is an edit.
  await second.sh('rm -r secrets/masters/east');
  assert.doesNotMatch(await second.run('deploy files out'), /encrypted copy/u);
  await second.sh(applySecrets);
  assert.doesNotMatch(await listCopy(), /masters\/east/u);

  await t.test('the same namespace in another cluster is a rehearsal', async (t) => {
    const openSite = (dir: string) =>
      openInstallation(path.join(dir, 'colonnade.yaml'), {
        version: '0',
        signal: t.signal,
        print() {},
        createSecrets: false,
      });
    // No controller publishes the CA here, so another one can stand for another cluster.
    const publishCa = (file: string) =>
      first.sh(`${kubectl} -n default create configmap kube-root-ca.crt --from-file=ca.crt=${file} --dry-run=client -o json |
${kubectl} -n default apply -f -`);
    writeFileSync(path.join(first.dir, '../ca.crt'), kube.ca);
    await publishCa('../ca.crt');
    const data = openFolder('data');
    await data.sh('echo x >estate.db');
    const root_key = getRootKeyId(openSite(first.dir));
    await writeManifest(data.dir, {
      version: '0',
      created_at: '2026-01-31T12:00:00.000Z',
      root_key,
      streams: [],
    });
    const before = { ...process.env };
    t.after(() => {
      for (const name of ['KUBECONFIG', 'KUBECACHEDIR']) delete process.env[name];
      Object.assign(process.env, before);
    });
    Object.assign(process.env, { KUBECONFIG, KUBECACHEDIR: path.join(kube.dir, 'cache') });
    // Without a context, kubectl would try localhost:8080.
    assert.equal((await runKubectl(openSite(first.dir), ['config', 'current-context'])).trim(), 'test');
    await addFolderCopyToBackup(openSite(first.dir), data.dir, root_key);
    await data.sh(`tar -c . | age -r ${key} >../backup.tar.age`);
    const third = openFolder('third');
    // With this file, a restore fails while it builds the manifests, so it changes nothing in the cluster.
    await third.sh('mkdir secrets; echo unreadable >secrets/operator.nk');
    const restore = async (flags = '') =>
      (await third.attempt(`backup restore ../backup.tar.age --recovery-key ../key${flags}`)).stderr;
    const isHeld = () => isRehearsal(openSite(third.dir));

    assert.doesNotMatch(await restore(), /rehearsal/u);
    await publishCa('secrets/ca.crt');
    assert.match(await restore(), /pillars in another cluster, so this is a rehearsal/u);
    assert.equal(isHeld(), true);
    await publishCa('../ca.crt');
    assert.doesNotMatch(await restore(), /rehearsal/u);
    assert.equal(isHeld(), false);
    await publishCa('secrets/ca.crt');
    assert.doesNotMatch(await restore(' --production'), /rehearsal/u);
    assert.equal(isHeld(), false);
  });

  await kube.stopApiserver(1000);
  await first.sh('rm secrets/masters/east/options.yaml');
  assert.match(await first.run('deploy master east'), /was not updated.*kubectl.*apply DIR\/secrets\.yaml/u);
});
