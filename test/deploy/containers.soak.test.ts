// Builds the Dockerfile, and installs the image with Docker Compose on one host. Each test builds on the previous one.
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { waitFor } from '@colonnade/test-support/wait-for';
import { CGROUP_CONTROLLERS, startDockerEngine, stubComposeVersion } from './container-engine.ts';
import { buildBaseImages, buildImages, IMAGES } from './container-images.ts';
import { skipWithoutContainerTools } from './container-tools.ts';
import type { SimulatedHost } from './hosts.ts';
import { compileInSalt } from './operator.ts';
import { LONG_WAIT, type Site, skipWithoutSite, startSite } from './site.ts';

const CLI = '/opt/colonnade/bin/colonnade';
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
      notify: 'cat >>/var/lib/colonnade/notify/messages',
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

  const runJob = (job: string) =>
    host.sh(`systemctl start colonnade-${job} || { journalctl -n 30 -t colonnade-${job} >&2; exit 1; }`);

  test('the host backs itself up, and root can examine it', async () => {
    await host.sh(
      'set -e; for job in backup notify repair; do systemctl is-active colonnade-$job.timer; done',
    );
    await runJob('backup');
    const manifest = await host.sh('cat /var/lib/colonnade/backup/colonnade-*/backup.json');
    assert.equal(typeof JSON.parse(manifest).created_at, 'string');
    assert.match(
      await host.sh('journalctl -o cat -t colonnade-backup'),
      /^checking the secrets$.*^state +local$/msu,
    );
    assert.match(await host.sh(`${CLI} doctor 2>&1 || true`), /^0 of \d+ checks failed/mu);
  });

  test('a frozen NATS is restarted and reported, and a stopped one is left alone', async () => {
    const readPid = () => host.sh("docker inspect --format '{{.State.Pid}}' colonnade-nats-1");
    await host.sh('systemctl stop colonnade-repair.timer');
    const frozen = await readPid();
    await host.sh(`kill -STOP $(cat /proc/${frozen.trim()}/task/*/children)`);
    await runJob('repair');
    await site.waitForSaltPassword('first');
    assert.notEqual(await readPid(), frozen);
    await waitFor(
      'the notification',
      async () => {
        await runJob('notify');
        return /restarted automatically/u.test(await host.sh('cat /var/lib/colonnade/notify/messages'));
      },
      LONG_WAIT,
    );
    await host.sh('docker stop colonnade-nats-1');
    await runJob('repair');
    assert.equal(Number(await readPid()), 0);
    await host.sh('docker start colonnade-nats-1');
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

  test('uninstalling removes the timers and their programs', async () => {
    await site.operator.run('colonnade deploy uninstall --yes');
    assert.equal(
      await host.sh('ls -d /etc/systemd/system/colonnade-* /opt/colonnade 2>/dev/null || true'),
      '',
    );
  });
});
