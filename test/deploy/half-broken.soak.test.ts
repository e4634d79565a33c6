// Breaks one of three hosts under traffic, in ways that leave its processes running. Each test reports the requests
// that failed, and passes only if the traffic becomes steady again while the fault lasts.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { after, before, describe, test } from 'node:test';
import { waitFor } from '@colonnade/test-support/wait-for';
import { findLeader } from './failover.ts';
import type { SimulatedHost } from './hosts.ts';
import { LONG_WAIT, type Site, skipWithoutSite, startSite } from './site.ts';
import { countHookRuns, installForTraffic, runWithTraffic } from './traffic.ts';

const DISK = '/var/lib/colonnade';

/** The hosts share this machine's clock, so this shifts the time that Node.js sees, as soon as /skew says so. */
const ENABLE_CLOCK_SKEW = `cat >/skew.cjs <<'END'
${await readFile(new URL('../support/faulty-host.cjs', import.meta.url), 'utf8')}END
echo 0 >/skew; mkdir /etc/systemd/system/colonnade-.service.d
printf '[Service]\\nEnvironment=NODE_OPTIONS=--require=/skew.cjs FAULTY_CLOCK_FILE=/skew\\n' \\
  >/etc/systemd/system/colonnade-.service.d/skew.conf`;

/** Shrinks the disk, because filling it would take gigabytes of memory, and takes whatever is freed later. */
const FILL_DISK = `mount -o remount,size=$(($(df -k --output=used ${DISK} | tail -n 1) + 65536))k ${DISK}
systemd-run --quiet --unit filler sh -c 'while :; do cat /dev/zero >>${DISK}/filler 2>/dev/null; sleep 0.2; done'`;
const FREE_DISK = `systemctl stop filler; rm ${DISK}/filler; mount -o remount,size=8g ${DISK}`;

describe('a half-broken host', { skip: await skipWithoutSite(), timeout: 2_700_000 }, () => {
  let site: Site;
  let a: SimulatedHost;
  let b: SimulatedHost;
  let c: SimulatedHost;

  before(async () => {
    site = await startSite();
    [a, b, c] = site.hosts.all;
    await a.sh(`mkdir -p ${DISK}; mount -t tmpfs -o size=8g,mode=755 tmpfs ${DISK}`);
    await c.sh(ENABLE_CLOCK_SKEW);
    await installForTraffic(site);
  });
  after(() => site?.[Symbol.asyncDispose]());

  async function findHost(description: string, pattern: RegExp): Promise<SimulatedHost> {
    const [, address] = pattern.exec(await site.retryCommand('colonnade doctor')) ?? [];
    const host = site.hosts.all.find((candidate) => candidate.address === address);
    assert.ok(host, description);
    return host;
  }

  test('a fast clock fails neither Salt nor writes for long', async (t) => {
    await runWithTraffic(site, t, async (waitUntilSteady) => {
      try {
        await c.sh('echo 360000 >/skew');
        await waitUntilSteady();
        const readiness = await fetch(`http://${c.address}:8083/readyz`);
        assert.equal(readiness.status, 503);
        assert.match(await readiness.text(), /clock/u);
      } finally {
        await c.sh('echo 0 >/skew');
      }
    });
  });

  test('a standby runs the hooks while the leader’s disk is full, and apply repairs NATS afterward', async (t) => {
    assert.equal(await findLeader([a, b]), a);
    await runWithTraffic(site, t, async (waitUntilSteady) => {
      try {
        await a.sh(`systemctl stop colonnade-repair.timer\n${FILL_DISK}`);
        await waitFor('a hook on the standby', async () => (await countHookRuns(b)) > 0, LONG_WAIT);
        await waitUntilSteady();
        await site.operator.assertRefused(
          'colonnade deploy apply',
          /does not work, and the disk of \S+ is full/u,
        );
      } finally {
        await a.sh(FREE_DISK);
      }
      const output = await site.operator.run('colonnade deploy apply 2>&1');
      t.diagnostic(output);
      assert.match(output, new RegExp(`${a.address}: restarted nats out of turn`, 'u'));
    });
  });

  test('a host restarts its own NATS in its turn, once its disk has room again', async (t) => {
    const readJournal = () => a.sh('journalctl -o cat -t colonnade-repair');
    await runWithTraffic(site, t, async (waitUntilSteady) => {
      try {
        await a.sh(FILL_DISK);
        await waitFor(
          'a lost copy',
          () => site.operator.run('colonnade health | grep "missing a copy"'),
          LONG_WAIT,
        );
        await waitUntilSteady();
      } finally {
        await a.sh(FREE_DISK);
      }
      await waitFor('the restart', async () => (await readJournal()).includes('restarting nats'), {
        ...LONG_WAIT,
        limitMs: 600_000,
      });
      await site.retryCommand('colonnade doctor | grep "NATS on .* was restarted"');
    });
  });

  test('the third host does the work while the two primaries’ hosts cannot reach each other', async (t) => {
    const redis = await findHost('Redis', /^ok +redis on (\S+) +primary/mu);
    const mongodb = await findHost('MongoDB', /^ok +mongodb on (\S+) +primary/mu);
    const other = mongodb !== redis ? mongodb : ([a, b].find((host) => host !== redis) as SimulatedHost);
    t.diagnostic(`the primaries are on ${mongodb === redis ? 'the same host' : 'different hosts'}`);
    const pair = site.hosts.all.filter((host) => host === redis || host === other);
    await runWithTraffic(site, t, async (waitUntilSteady) => {
      try {
        await Promise.all(pair.map((host) => host.setIsolated(true)));
        await waitUntilSteady();
        const expectedLine = `FAULT paths between hosts +${pair.map(({ address }) => address).join(' and ')} cannot reach`;
        await site.operator.assertRefused('colonnade doctor', new RegExp(expectedLine, 'u'));
        await waitUntilSteady();
      } finally {
        t.diagnostic('the failures after the last steady stretch come from repairing the path');
        await Promise.all(pair.map((host) => host.setIsolated(false)));
      }
      await site.retryCommand('colonnade doctor');
    });
  });
});
