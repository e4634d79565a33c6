// Applies files from a wrong secrets folder, and runs an installation from committed files.
import assert from 'node:assert/strict';
import { mkdtemp } from 'node:fs/promises';
import { after, before, describe, test } from 'node:test';
import { UPGRADE_ORDER } from '@colonnade/contracts/handover';
import { runShellIn } from '@colonnade/test-support/protectors';
import { VERSION } from '../../../packages/service-kit/src/version.ts';
import { checkout } from '../operator.ts';
import { type Cluster, skipWithoutCluster, startCluster } from './cluster.ts';
import { buildColonnadeImage } from './image.ts';
import { waitForPillar } from './salt.ts';
import { type KubeSite, openKubeSite } from './site.ts';

const NEXT_VERSION = '99.0.0';

const countCopies = async ({ run }: KubeSite, keyFile: string) =>
  Number(await run(`kubectl get secrets -o yaml | grep -cF ": $(tr -d '\\n' <${keyFile} | base64)" || true`));

/** Applies the files of a clone that lacks the secrets folder, and waits until a MongoDB pod has refused them. */
async function applyWrongFiles(site: KubeSite, pod: string): Promise<void> {
  const output = await site.run(
    'mkdir clone; cp colonnade.yaml clone; cd clone; colonnade deploy files out 2>&1',
  );
  assert.match(output, /new installation/u);
  await site.run('kubectl apply -k clone/out');
  await site.retryCommand(`kubectl logs ${pod} | grep 'another installation'`);
  assert.notEqual(await countCopies(site, 'secrets/root-key'), 0);
}

/** Loads this checkout's image with a higher version number, and returns its tag. */
async function loadNextRelease(cluster: Cluster, site: KubeSite): Promise<string> {
  const build = await buildColonnadeImage(checkout, await mkdtemp(site.resolvePath('next-')));
  await runShellIn(
    build.release,
    `sed -i 's/"${VERSION}"/"${NEXT_VERSION}"/g' package.json lib/*.js; rm -f lib/*.compiled`,
  );
  const name = `${build.name}-next`;
  await cluster.loadImage({ ...build, name });
  return name.replace('colonnade:', '');
}

describe('applying files', { skip: await skipWithoutCluster(), timeout: 3_600_000 }, () => {
  let cluster: Cluster;
  before(async () => {
    cluster = await startCluster();
  });
  after(() => cluster?.[Symbol.asyncDispose]());

  test('a small installation', async (t) => {
    await using site = await openKubeSite(cluster, 'gitops');
    const small = { size: 'small', outside: { bridge: { address: 'bridge.example', allow: [site.range] } } };
    await site.install(small);

    await t.test('provisions again on going back to an earlier configuration', async () => {
      await site.writeSiteConfig({ ...small, instances: { 'pillar-merger': 3 } });
      // Leave the mergers as they are, so that `health` misses two of them.
      await site.run(
        'colonnade deploy files out; kubectl apply -f out/secrets.yaml -f out/gitops/provision.yaml',
      );
      await site.retryCommand("colonnade health | grep 'of its 3'");
      await site.writeSiteConfig(small);
      await site.apply();
      await site.retryCommand(
        "colonnade health >health || true; grep pillar-merger health && ! grep 'of its 3' health",
      );
    });

    await t.test('upgrades in order when an overlay of the committed files changes the tag', async () => {
      const images = [{ name: 'colonnade', newTag: await loadNextRelease(cluster, site) }];
      await site.run(`git init -q; git add out; git checkout-index --all --prefix=synced/
echo '${JSON.stringify({ resources: ['out/gitops'], images })}' >synced/kustomization.yaml
kubectl apply -k synced`);
      await site.waitUntilReady();
      const timestamps: string[] = [];
      for (const label of ['component=provision', ...UPGRADE_ORDER.map((name) => `name=${name}`)]) {
        const logs = `kubectl logs --timestamps --tail=-1 -l app.kubernetes.io/${label}`;
        timestamps.push(
          await site.run(`${logs} | grep -E '"ready"|is complete' | cut -c -23 | sort | tail -n 1 | grep .`),
        );
      }
      t.diagnostic(timestamps.map((timestamp) => timestamp.trim()).join(', '));
      assert.deepEqual(timestamps, timestamps.toSorted());
      await waitForPillar(site);
    });

    await t.test('recovers from the wrong files, and from a volume that fsGroup has opened', async () => {
      await applyWrongFiles(site, 'mongodb-0');
      await runShellIn(await cluster.findVolumeDir(site.namespace, 'state-crypto-kms-0'), 'chmod 755 .');
      await site.apply();
      await waitForPillar(site);
    });

    await t.test('keeps no copy of a rotated root key', async () => {
      const output = await site.run(`(cd secrets; mv root-key old-root-key; openssl rand -base64 32 >root-key)
colonnade deploy files out 2>&1`);
      await site.apply();
      await site.run(`${/kubectl .*/u.exec(output)?.[0]}; mv secrets/old-root-key .`);
      await site.apply();
      assert.equal(await countCopies(site, 'old-root-key'), 0);
      // The wrong files have left their own key behind.
      assert.match(await site.run('colonnade backup create saved 2>&1'), /delete secret crypto-kms-\w+$/mu);
      await waitForPillar(site);
    });
  });
});
