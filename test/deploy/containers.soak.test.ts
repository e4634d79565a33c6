// Builds the Dockerfile, and installs the image with Docker Compose on one host. Each test builds on the previous one.
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { CGROUP_CONTROLLERS, startDockerEngine, stubComposeVersion } from './container-engine.ts';
import { buildBaseImages, buildImages, IMAGES } from './container-images.ts';
import { skipWithoutContainerTools } from './container-tools.ts';
import type { SimulatedHost } from './hosts.ts';
import { compileInSalt } from './operator.ts';
import { type Site, skipWithoutSite, startSite } from './site.ts';

const skip = skipWithoutContainerTools() || (await skipWithoutSite());

describe('containers on a host', { skip, timeout: 2_400_000 }, () => {
  let site: Site;
  let host: SimulatedHost;

  before(async () => {
    await buildBaseImages();
    site = await startSite(3, [], CGROUP_CONTROLLERS);
    [, host] = site.hosts.all;
    await site.writeSiteConfig({
      hosts: [host.address],
      image: IMAGES.colonnade,
      images: { nats: IMAGES.servers, redis: IMAGES.servers, proxy: IMAGES.servers },
      // The lowest value that is allowed, which also suits a machine whose hard limit is below the default.
      open_files: 17_000,
    });
  });
  after(() => site?.[Symbol.asyncDispose]());

  test('the Dockerfile builds an image that runs the CLI', async () => {
    await startDockerEngine(site, host, await buildImages(site.operator.resolvePath('')));
    assert.match(await host.sh(`docker run --rm --read-only --network none ${IMAGES.colonnade}`), /pillar/u);
  });

  test('apply quotes a version of Compose that is not a number', async () => {
    await site.operator.assertRefused(
      'colonnade deploy apply',
      /version is unknown \("Docker Compose version dev"\)/u,
    );
    await stubComposeVersion(host);
  });

  test('one command installs it, and Salt gets a merged pillar with a secret', async () => {
    await site.operator.run(`colonnade deploy apply; . ./cli.env; colonnade deploy master salt-east
colonnade minion set salt-east web-1
colonnade pillar create nginx --root --as json --value '{"workers": 2}'
colonnade pillar create nginx --minion web-1 --master salt-east --as json --value '{"workers": 8}'
printf first | colonnade pillar create password --root --secret`);
    await site.waitForSaltPassword('first');
    const { nginx, password } = await compileInSalt(site.operator, 'salt-east', 'web-1');
    assert.deepEqual({ nginx, password }, { nginx: { workers: 8 }, password: 'first' });
    assert.match(
      await host.sh('docker exec colonnade-proxy-1 cat /proc/1/limits'),
      /open files +17000 +17000/u,
    );
    assert.equal(await site.operator.run('colonnade deploy apply --dry-run'), '');
  });

  test('a backup passes its drill, and doctor passes', async () => {
    await site.operator.run('colonnade backup create monday');
    assert.match(await site.operator.run('colonnade backup drill monday'), /^decrypted +[1-9]$/mu);
    assert.match(await site.retryCommand('colonnade doctor'), /^ok +proven backup/mu);
  });

  test('everything comes back after the engine restarts', async () => {
    const readStartTimes = async () =>
      (await host.sh(`docker inspect --format '{{.State.StartedAt}}' $(docker ps --quiet)`))
        .trim()
        .split('\n');
    const earlier = await readStartTimes();
    await host.sh('systemctl restart docker');
    await site.waitForSaltPassword('first');
    await site.retryCommand('colonnade doctor');
    const later = await readStartTimes();
    assert.equal(later.filter((start) => !earlier.includes(start)).length, earlier.length);
  });
});
