// Leaves a host to itself, without `notify` and without the operator's folder. Each test builds on the last.
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { waitFor } from '@colonnade/test-support/wait-for';
import { RESTORE_MARK_FILE } from '../../packages/deploy/src/history/host-records.ts';
import { UPGRADE_MARK_FILE } from '../../packages/deploy/src/upgrade/mark.ts';
import { type SimulatedHost, startHosts } from './hosts.ts';
import { createOperator } from './operator.ts';
import { LONG_WAIT, skipWithoutSite } from './site.ts';

const CLI = '/opt/colonnade/bin/colonnade';
const DISK = '/var/lib/colonnade/nats';

describe('a host by itself', { skip: await skipWithoutSite(), timeout: 1_200_000 }, () => {
  const resources = new AsyncDisposableStack();
  let host: SimulatedHost;

  const readPid = () => host.sh('systemctl show -p MainPID --value colonnade-nats');
  const waitForOutput = (command: string, pattern: RegExp) =>
    waitFor(
      command,
      async () => assert.match(await host.sh(`${command} 2>&1 || true`), pattern) ?? true,
      LONG_WAIT,
    );
  /** @returns whether the job restarted NATS */
  async function repair(wrapper = ''): Promise<boolean> {
    const pid = await readPid();
    await host
      .sh(`${wrapper} systemctl start colonnade-repair`)
      .catch(async () => assert.fail(await host.sh('journalctl -o cat -t colonnade-repair')));
    return pid !== (await readPid());
  }

  before(async () => {
    await using operator = await createOperator();
    const { all, ssh } = resources.use(await startHosts(3, [], [], 1));
    [host] = all;
    await host.sh(`mkdir -p ${DISK}; mount -t tmpfs -o size=3g,mode=700 tmpfs ${DISK}`);
    await operator.writeConfig({ hosts: [host.address], ssh, exchange: true });
    await operator.run('colonnade deploy apply');
    // The tests decide when the job runs.
    await host.sh(
      'set -e; systemctl is-active colonnade-repair.timer; systemctl stop colonnade-repair.timer',
    );
  });
  after(() => resources.disposeAsync());

  test('root can examine it, and can do nothing else', async (t) => {
    assert.match(await host.sh(`${CLI} health --json`), /"problems"/u);
    assert.doesNotMatch(await host.sh(`${CLI} status 2>&1`), /not checked|Only some/u);
    const report = await host.sh(`${CLI} doctor 2>&1`);
    t.diagnostic(report);
    assert.match(report, /^ok +exchange on /mu);
    assert.match(await host.sh(`${CLI} pillar list 2>&1 || true`), /log in/u);
    const asNobody = `setpriv --reuid 65534 --regid 65534 --clear-groups env HOME=/nonexistent ${CLI}`;
    assert.match(await host.sh(`${asNobody} health 2>&1 || true`), /log in/u);
  });

  test('a NATS that refuses writes is restarted once it has room, unless the host is being changed', async () => {
    await host.sh(`mount -o remount,size=128m ${DISK}; cat /dev/zero >${DISK}/filler || true`);
    // The audit record of a refused request is a write.
    const write = `for n in 1 2 3 4 5; do COLONNADE_URL=https://${host.address}:8443 COLONNADE_TOKEN=wrong COLONNADE_CA_FILE=/etc/colonnade/jobs/repair/secrets/ca.crt ${CLI} pillar list; done`;
    await waitForOutput(`${write}; ${CLI} health`, /NATS stores nothing/u);
    assert.equal(await repair(), false);
    await host.sh(`rm ${DISK}/filler; mount -o remount,size=3g ${DISK}`);
    await waitForOutput(`${CLI} doctor`, /^FAULT nats on .*refuses writes/mu);
    assert.equal(await repair('flock /run/colonnade-maintenance.lock'), false);
    for (const mark of [UPGRADE_MARK_FILE, RESTORE_MARK_FILE]) {
      await host.sh(`touch ${mark}`);
      assert.equal(await repair(), false);
      await host.sh(`touch -d '25 hours ago' ${mark}`);
    }
    assert.equal(await repair(), true);
    await host.sh(`rm ${UPGRADE_MARK_FILE} ${RESTORE_MARK_FILE}`);
    await waitForOutput(`${CLI} health`, /NATS on \S+ was restarted automatically/u);
    await waitForOutput(`${CLI} doctor`, /^0 of \d+ checks failed/mu);
  });

  test('a frozen NATS is restarted, and a stopped one is not', async () => {
    await host.sh('systemctl kill --signal STOP colonnade-nats');
    assert.equal(await repair(), true);
    await waitForOutput(`${CLI} health`, /It had stopped answering/u);
    await host.sh('systemctl stop colonnade-nats');
    assert.equal(await repair(), false);
    await waitForOutput(`${CLI} doctor`, /^FAULT nats on .*systemctl start colonnade-nats/mu);
  });
});
