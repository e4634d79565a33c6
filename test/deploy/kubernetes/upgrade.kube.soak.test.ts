// Upgrades an installation of release 0.5.0 by that release's manual, and then moves it to a new namespace. Each test
// builds on the previous one.
import assert from 'node:assert/strict';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { RELEASES, unpackRelease } from '@colonnade/test-support/releases';
import { waitFor } from '@colonnade/test-support/wait-for';
import { type Cluster, skipWithoutCluster, startCluster } from './cluster.ts';
import { runDoctor } from './doctor.ts';
import { ROLLOUT_WAIT } from './rollout.ts';
import { requestPasswordInSalt, runWithSaltTraffic } from './salt.ts';
import { type KubeSite, openKubeSite, PASSWORD } from './site.ts';

const RELEASE = RELEASES['0.5'];
const APPLY_OVERLAY = 'colonnade deploy files out && kubectl apply -k overlay';
const LIST_VOLUMES = "kubectl get pvc -o 'jsonpath={..volumeName}'";

/** Returns the first code block under a heading in the release's manual. */
async function readExample(page: string, heading: string): Promise<string> {
  const text = await readFile(path.join(await unpackRelease(RELEASE), 'docs', page), 'utf8');
  return text.split(`## ${heading}\n`)[1]?.split(/^```.*\n/mu)[1] ?? assert.fail(`no example in ${page}`);
}

async function writeOverlay({ resolvePath }: KubeSite, text: string): Promise<void> {
  await mkdir(resolvePath('overlay'));
  await writeFile(resolvePath('overlay/kustomization.yaml'), text);
}

describe('an installation of 0.5.0 in Kubernetes', {
  skip: await skipWithoutCluster(),
  timeout: 3_000_000,
}, () => {
  const resources = new AsyncDisposableStack();
  let cluster: Cluster;
  let site: KubeSite;
  let overlay: string;

  before(async () => {
    cluster = resources.use(await startCluster());
    site = resources.use(await openKubeSite(cluster, 'colonnade', RELEASE));
    overlay = await readExample('reference/deploy.md', 'A Kustomize overlay');
    // The upgrade script bypasses the overlay, so it never worked with the last patch, which sets an immutable field.
    await writeOverlay(site, overlay.slice(0, overlay.indexOf('  # Choose the storage class')));
    await site.writeSiteConfig({ exchange: true });
    await site.run(`kubectl label nodes --all pool=colonnade; ${APPLY_OVERLAY}`);
    await site.waitUntilReady();
    await site.login();
    await site.run(`printf ${PASSWORD} | colonnade pillar create password --root --secret
colonnade service create billing; colonnade deploy master salt-east; ${APPLY_OVERLAY}`);
    await site.retryCommand("colonnade subscription set billing 'pillar.*'");
    await site.waitUntilReady();
    await site.allowPodAccess();
  });
  after(() => resources.disposeAsync());

  test("that release's script upgrades it in place, while Salt asks with that release's module", async (t) => {
    const volumes = await site.run(LIST_VOLUMES);
    await runWithSaltTraffic(site, t, async () => {
      await site.useRelease();
      await site.writeSiteConfig({ exchange: true });
      await site.run(await readExample('operate/upgrade.md', 'In Kubernetes'));
      await site.waitUntilReady();
    });
    const images = await site.run("kubectl get deployments,statefulsets -o 'jsonpath={..image}'");
    assert.deepEqual(new Set(images.match(/colonnade:\S+/gu)), new Set([site.image]));
    assert.equal(await site.run(LIST_VOLUMES), volumes);
    assert.equal((await requestPasswordInSalt(site)).password, PASSWORD);
  });

  test("that release's overlay still applies", async (t) => {
    // That release's manual asks for this, because a Job cannot change.
    await site.run('kubectl delete jobs --all');
    await runWithSaltTraffic(site, t, () => site.run(APPLY_OVERLAY).then(site.waitUntilReady));
    const settings =
      "kubectl get deployment pillar-merger -o 'jsonpath={..nodeSelector.pool} {..limits.memory}'";
    assert.equal(await site.run(settings), 'colonnade 2Gi');
    await site.retryCommand('colonnade health');
  });

  test('its backup restores into a new namespace, with the secret, both audit logs and every copy of a stream', async (t) => {
    await runWithSaltTraffic(site, t, () => site.run('colonnade backup create monday'));
    const moved = resources.use(await openKubeSite(cluster, 'restored'));
    await site.run(`cp -a monday secrets '${moved.resolvePath('')}'`);
    await site[Symbol.asyncDispose]();
    await moved.writeSiteConfig({
      exchange: true,
      outside: { bridge: { address: 'bridge.example', allow: [moved.range] } },
    });
    // Without StatefulSets in the way, the whole overlay is accepted.
    await writeOverlay(moved, overlay);
    await moved.run(`${APPLY_OVERLAY} --dry-run=server; colonnade backup restore monday --verify`);
    await moved.waitUntilReady();
    await moved.login();
    await moved.run('colonnade deploy master salt-east');
    await waitFor(
      'the secret in Salt',
      async () => (await requestPasswordInSalt(moved)).password === PASSWORD,
      ROLLOUT_WAIT,
    );
    for (const pod of [0, 1]) {
      const dir = `${await cluster.findVolumeDir('restored', `state-audit-sink-${pod}`)}/audit-sink`;
      // A restore rotates the log.
      await moved.run(`zgrep -q billing ${dir}/audit-*; colonnade audit verify --log ${dir}/audit.log`);
    }
    // The inbox is replicated in the background, and a replica of any stream can lag briefly.
    async function hasAllCopies(): Promise<boolean> {
      const report = await runDoctor(moved);
      assert.match(report, /^ok +stream INBOX_billing +3 of 3 copies/mu);
      assert.doesNotMatch(report, /FAULT (stream|certificates|tokens|mongodb)/u);
      return true;
    }
    await waitFor('three copies of the inbox', hasAllCopies, ROLLOUT_WAIT);
  });
});
