// Uninstalls from a host that runs only Redis and the proxy. Each test builds on the previous one.
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { computeDesiredInstanceState, installInstance } from '../../packages/deploy/src/hosts/install.ts';
import {
  createMissingSecrets,
  writeMissingInstallationMarkers,
} from '../../packages/deploy/src/hosts/prepare.ts';
import { openInstallation } from '../../packages/deploy/src/installation.ts';
import { type SimulatedHost, startHosts } from './hosts.ts';
import { createOperator, type Operator } from './operator.ts';
import { skipWithoutSite } from './site.ts';

const UNINSTALL = 'colonnade deploy uninstall --yes 2>&1';
const FOREIGN_UNIT = '/etc/systemd/system/colonnade-mine.service';

describe('deploy uninstall', { skip: await skipWithoutSite() }, () => {
  const resources = new AsyncDisposableStack();
  let operator: Operator;
  let host: SimulatedHost;
  const listRemains = async () =>
    (
      await host.sh(`grep -ho '^colonnade[^:]*' /etc/passwd /etc/group; pgrep -l 'redis|haproxy'
find /etc /opt /var/lib -path '*colonnade*' ! -type d | sort`)
    ).match(/.+/gu);

  before(async () => {
    operator = resources.use(await createOperator());
    const { all, ssh } = resources.use(await startHosts(3, [], [], 1));
    [host] = all;
    await operator.writeConfig({ hosts: [host.address], ssh });
    const caller = { version: '1', signal: new AbortController().signal, print() {}, createSecrets: true };
    const site = openInstallation(operator.resolvePath('colonnade.yaml'), caller);
    createMissingSecrets(site);
    await writeMissingInstallationMarkers(site);
    for (const part of ['redis', 'proxy'] as const) {
      const instance = { part, host: host.address };
      await installInstance(site, instance, computeDesiredInstanceState(site, instance, { folder: '/' }));
    }
    await host.sh(`mkdir /opt/colonnade /var/lib/colonnade/backup
touch ${FOREIGN_UNIT} /opt/colonnade/code /var/lib/colonnade/backup/saved`);
  });
  after(() => resources.disposeAsync());

  test('changes nothing without a yes, for another installation, or if that would lose a secret', async () => {
    await operator.assertRefused('colonnade deploy uninstall', /Its data and backups stay.*--yes/su);
    await operator.assertRefused(
      `mkdir other; cp -a colonnade.yaml secrets other; cd other; rm secrets/redis-replica; ${UNINSTALL}`,
      /the hosts have the only copy of redis-replica/u,
    );
    await operator.assertRefused(
      `cd other; openssl rand -base64 32 >secrets/root-key; ${UNINSTALL} --delete-data`,
      /installed with another root key/u,
    );
    await host.sh('systemctl is-active colonnade-redis && systemctl is-active colonnade-proxy');
  });

  test('keeps only the data, which root then owns, and is safe to repeat', async () => {
    assert.match(await operator.run(UNINSTALL), /The data is still in \/var\/lib\/colonnade/u);
    await operator.run(UNINSTALL);
    assert.deepEqual(await listRemains(), [
      '/etc/colonnade/installation',
      FOREIGN_UNIT,
      '/var/lib/colonnade/backup/saved',
      '/var/lib/colonnade/redis/redis.conf',
    ]);
    assert.equal(await host.sh('find /var/lib/colonnade ! -user root'), '');
  });

  test('deletes the data if told to, but not the backups', async () => {
    await operator.assertRefused('colonnade deploy uninstall --delete-data', /permanently delete/u);
    assert.match(await operator.run(`${UNINSTALL} --delete-data`), /backups are still in/u);
    assert.deepEqual(await listRemains(), [FOREIGN_UNIT, '/var/lib/colonnade/backup/saved']);
    assert.match(await operator.run(`${UNINSTALL} --delete-data`), /nothing is installed/u);
  });

  test('names the commands for Kubernetes', async () => {
    await operator.writeConfig({ kubernetes: 'pillars', image: 'colonnade', url: 'https://a.example' });
    await operator.assertRefused(UNINSTALL, /keep the data: kubectl -n pillars delete cronjobs/u);
  });
});
