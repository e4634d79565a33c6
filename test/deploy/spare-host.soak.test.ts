// An installation without a standby loses its first host, and a spare takes its place. Each test builds on the previous
// one.
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { waitFor } from '@colonnade/test-support/wait-for';
import type { SimulatedHost } from './hosts.ts';
import type { Operator } from './operator.ts';
import { HOOK_LOG, LONG_WAIT, readAuditLog, type Site, skipWithoutSite, startSite } from './site.ts';

const INSTANCES = { 'pillar-api': 2, 'pillar-merger': 4 };

describe('three hosts and a spare', { skip: await skipWithoutSite(), timeout: 3_600_000 }, () => {
  let site: Site;
  let operator: Operator;
  let a: SimulatedHost;
  let b: SimulatedHost;
  let c: SimulatedHost;
  let d: SimulatedHost;
  const writeConfigForHosts = (hosts: readonly SimulatedHost[], overrides: object = {}) =>
    site.writeSiteConfig({
      hosts: hosts.map(({ address }) => address),
      url: undefined,
      exchange: true,
      ...overrides,
    });

  before(async () => {
    site = await startSite(4);
    ({ operator } = site);
    [a, b, c, d] = site.hosts.all as [SimulatedHost, SimulatedHost, SimulatedHost, SimulatedHost];
    await writeConfigForHosts([a, b, c], { instances: INSTANCES });
    await operator.run(`colonnade deploy apply; . ./cli.env; colonnade deploy master salt-east
printf first | colonnade pillar create password --root --secret`);
  });
  after(() => site?.[Symbol.asyncDispose]());

  test('a host without pillar-api forwards requests to the others, and doctor recommends a standby', async () => {
    await operator.run(`colonnade pillar list --url https://${c.address}:8443`);
    const report = await site.retryCommand('colonnade doctor');
    assert.match(report, new RegExp(`^ok +pillar-merger-2 on ${a.address} +ready`, 'mu'));
    assert.match(report, /^WARN +standby hook-runner .*hook-runner: 2/mu);
  });

  test('processes for events can be added, keep running during a backup, and can be removed', async () => {
    const publishAndReceive = async (word: string) => {
      const asShop = `--key-file shop/key --url https://${c.address}:8443`;
      await site.retryCommand(`colonnade events publish note '"${word}"' ${asShop}`);
      await site.retryCommand(`colonnade events receive ${asShop} | grep ${word}`);
    };
    const readPids = () =>
      Promise.all(
        [a, b, c].map((host) => host.sh('systemctl show -p MainPID colonnade-pillar-api-events-1')),
      );
    // The first host keeps its pillar-api, the second loses it, and the third never had one.
    await writeConfigForHosts([a, b, c], { instances: { ...INSTANCES, 'pillar-api': 1, events: 3 } });
    await operator.run(`colonnade deploy apply
colonnade service create shop --type note --save shop; colonnade subscription set shop 'shop:*'`);
    assert.equal(await operator.run('colonnade deploy apply --dry-run'), '');
    await publishAndReceive('added');

    const pids = await readPids();
    await operator.run('colonnade backup create with-events');
    const report = await site.retryCommand('colonnade doctor');
    assert.equal(report.match(/^ok +pillar-api-events-1 on \S+ +ready/gmu)?.length, 3, report);
    assert.deepEqual(await readPids(), pids);
    await publishAndReceive('later');

    await writeConfigForHosts([a, b, c], { instances: INSTANCES });
    const applyOutput = await operator.run('colonnade deploy apply 2>&1');
    assert.equal(applyOutput.match(/: stopped pillar-api-events-1/gu)?.length, 3, applyOutput);
    await a.sh('test -e /etc/colonnade/pillar-api/start');
    await c.sh('test ! -e /etc/colonnade/pillar-api');
    await publishAndReceive('removed');
    await operator.run('colonnade service delete shop -y');
  });

  test('apply refuses to swap the audit logs, or to add a runner that would lack a hook', async () => {
    const dryRun = 'colonnade deploy apply --dry-run';
    await writeConfigForHosts([a, b, c], { instances: { 'audit-sink': [b.address, a.address] } });
    await operator.assertRefused(dryRun, /cannot swap roles/u);
    await writeConfigForHosts([a, b, c], { instances: { 'hook-runner': [b.address, a.address] } });
    await operator.assertRefused(dryRun, /list it first in instances\.hook-runner/u);
    await writeConfigForHosts([a, b, c], { instances: { 'hook-runner': 2 } });
    const veto = '/var/lib/colonnade/hook-runner/hooks.d/node-pre-deletion/10-veto';
    await a.sh(`cp /bin/false ${veto}`);
    await operator.assertRefused(dryRun, /by hand on .*: node-pre-deletion\/10-veto\. /u);
    await a.sh(`rm ${veto}`);
    assert.match(await operator.run(dryRun), new RegExp(`^${b.address}: hook-runner +install$`, 'mu'));
  });

  test('the commands work while the first host is silent', async () => {
    await a.cutLink();
    await site.waitForSaltPassword('first');
    await writeConfigForHosts([a, b, c], { instances: { 'pillar-api': [a.address, c.address] } });
    const applyOutput = await operator.run('colonnade deploy apply 2>&1');
    assert.match(applyOutput, new RegExp(`${b.address}: stopped pillar-api.*${a.address} was skipped`, 'su'));
    await operator.run('colonnade deploy master salt-west; colonnade login <secrets/admin-token');
    const status = await operator.attempt('colonnade status');
    assert.match(status.stderr, /hook-runner does not answer/u);
    assert.doesNotMatch(status.stderr, /not checked/u);
    const { stdout } = await operator.attempt('colonnade doctor');
    assert.match(stdout, new RegExp(`^FAULT host ${a.address} +unreachable`, 'mu'));
    assert.match(stdout, new RegExp(`^ok +Redis users on ${b.address}`, 'mu'));
    const output = await operator.run('colonnade backup create degraded 2>&1');
    assert.match(output, /lacks the first audit log.*lacks hook-runner's folder/su);
    assert.match(await operator.run('colonnade backup drill degraded'), /^decrypted +2$/mu);
  });

  test('apply asks before it restarts a server that the majority needs', async () => {
    await writeConfigForHosts([a, b, c], { ports: { nats_monitor: 9222 } });
    await operator.assertRefused(
      'colonnade deploy apply',
      /restart nats while a host is missing.*add --yes/u,
    );
  });

  test('the spare replaces the first host, after which another host can fail', async () => {
    await a.destroy();
    await writeConfigForHosts([b, c, d]);
    await operator.assertRefused('colonnade deploy apply --yes', /put the spare at its position/u);
    await writeConfigForHosts([d, b, c]);
    const applyOutput = await operator.run('colonnade deploy apply --yes 2>&1');
    assert.match(applyOutput, /--renew nats-routes .*A Sentinel has moved.*--installer FILE/su);
    await operator.run('colonnade deploy master salt-east');
    assert.match(await site.retryCommand('colonnade doctor'), /stream AUDIT +3 of 3 copies/u);
    await operator.run('colonnade pillar create afterwards --root --value 1');
    await waitFor('a hook on the spare', () => d.sh(`cat ${HOOK_LOG}`), LONG_WAIT);
    await b.destroy();
    await site.retryCommand('printf second | colonnade pillar replace password --root');
    await site.waitForSaltPassword('second');
  });

  test('a backup taken without the first host restores onto one host, with the earlier audit records', async () => {
    await Promise.all([c.destroy(), d.destroy(), b.boot()]);
    await writeConfigForHosts([b]);
    await operator.run('colonnade backup restore degraded; . ./cli.env; colonnade deploy master salt-east');
    await site.waitForSaltPassword('first');
    await b.sh('grep -q password /var/lib/colonnade/audit-sink/earlier/audit.log');
    await operator.run('colonnade pillar create restored --root --value 1');
    await waitFor('its audit record', async () => (await readAuditLog(b)).includes('restored'), LONG_WAIT);
    await waitFor('its hook', () => b.sh(`cat ${HOOK_LOG}`), LONG_WAIT);
  });
});
