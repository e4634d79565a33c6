// Renews, restarts and upgrades three hosts under traffic. Each test reports the requests that failed.

import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { after, before, describe, test } from 'node:test';
import tls from 'node:tls';
import { openInstallation } from '../../packages/deploy/src/installation.ts';
import { listAllStreams } from '../../packages/deploy/src/servers/nats.ts';
import { LIST_PART_UNITS } from './part-units.ts';
import { BUILD_SECOND_RELEASE } from './second-release.ts';
import { type Site, skipWithoutSite, startSite } from './site.ts';
import { installForTraffic, runWithTraffic } from './traffic.ts';

/** A busy machine can make a request miss Salt's budget at any time. An election would fail more than this. */
const STRAY_FAILURES = 2;

/** Makes the next `apply` restart a server, as a release that changes its configuration would. */
const markOutdated = (...parts: string[]) =>
  parts.map((part) => `echo older >/etc/colonnade/started/${part}`).join(';');

describe('planned work on three hosts', { skip: await skipWithoutSite(), timeout: 2_700_000 }, () => {
  let site: Site;
  const apply = () => site.operator.run('colonnade deploy apply 2>&1');
  const countActions = (output: string, action: string) =>
    output.match(new RegExp(`: ${action}$`, 'gmu'))?.length ?? 0;

  /** Each stream's leader, and the time of its election. */
  async function listLeaders(): Promise<string[]> {
    const options = {
      print() {},
      signal: new AbortController().signal,
      version: '0.0.0',
      createSecrets: false,
    };
    const streams = await listAllStreams(
      openInstallation(site.operator.resolvePath('colonnade.yaml'), options),
    );
    return streams.map(({ config, cluster }) => {
      assert.ok(cluster?.leader_since, config.name);
      return `${config.name}: ${cluster.leader} since ${cluster.leader_since}`;
    });
  }

  before(async () => {
    site = await startSite();
    await installForTraffic(site);
  });
  after(() => site?.[Symbol.asyncDispose]());

  test('NATS, Redis and MongoDB take renewed certificates without a restart', async (t) => {
    const { operator, hosts } = site;
    await operator.run('rm secrets/*-[0-9]*.crt');
    assert.match(
      await operator.run('colonnade deploy apply --dry-run'),
      /nats +reload: its certificate changed/u,
    );
    let output = '';
    const failed = await runWithTraffic(site, t, async () => {
      output = await apply();
    });
    for (const part of ['nats', 'redis', 'mongodb'])
      assert.equal(countActions(output, `reloaded ${part}`), 3, output);
    const read = (name: string) => readFile(operator.resolvePath(`secrets/${name}.crt`));
    const { address } = hosts.all[0];
    for (const [name, port, ca] of [
      ['redis', 6380, 'ca'],
      ['route', 6222, 'routes-ca'],
    ] as const) {
      const socket = tls.connect({ host: address, port, ca: await read(ca) });
      await once(socket, 'secureConnect');
      const { fingerprint256 } = socket.getPeerCertificate();
      socket.destroy();
      assert.equal(
        fingerprint256,
        new X509Certificate(await read(`${name}-${address}`)).fingerprint256,
        name,
      );
    }
    assert.equal(await operator.run('colonnade deploy apply --dry-run'), '');
    assert.ok(failed <= STRAY_FAILURES);
  });

  test('an upgrade that restarts every server replaces one process at a time', async (t) => {
    const { operator, hosts } = site;
    await operator.run(BUILD_SECOND_RELEASE);
    await site.writeSiteConfig({ settings: {}, instances: { 'hook-runner': 2 }, release: 'second.tar.gz' });
    await Promise.all(hosts.all.map((host) => host.sh(markOutdated('nats', 'redis', 'mongodb', 'sentinel'))));
    let output = '';
    const failed = await runWithTraffic(site, t, async () => {
      const startMs = Date.now();
      const stamp = 'while read -r line; do echo "$(date +%s) $line"; done';
      const lines = await operator.run(`{ colonnade deploy apply 2>&1 || echo failed; } | ${stamp}`);
      output = lines.replaceAll(/^\d+/gmu, (seconds) => `${Math.round(Number(seconds) - startMs / 1000)} s:`);
      for (const line of output.trim().split('\n')) t.diagnostic(line);
    });
    assert.doesNotMatch(output, /: started|out of turn|warning|failed/u);
    assert.match(output, /redis is no longer the primary/u);
    for (const part of ['nats', 'redis', 'mongodb', 'crypto-kms', 'pillar-api', 'pillar-merger'])
      assert.equal(countActions(output, `restarted ${part}`), 3, part);
    assert.ok(failed <= STRAY_FAILURES);
  });

  test('a host that was shut down comes back without an election', async (t) => {
    const host = site.hosts.all[2];
    await host.sh("systemctl stop 'colonnade-*'");
    await site.operator.assertRefused(
      'colonnade doctor',
      /^FAULT crypto-kms on .* It is not running, so start it/mu,
    );
    const start = async () => {
      await host.sh(`systemctl start $(${LIST_PART_UNITS}) $(cd /etc/systemd/system; ls colonnade-*.timer)`);
      await site.retryCommand('colonnade doctor');
    };
    let elected: unknown;
    const failed = await runWithTraffic(
      site,
      t,
      async () => {
        elected = await listLeaders();
        await start();
      },
      site.hosts.all.slice(0, 2),
    );
    assert.deepEqual(await listLeaders(), elected);
    assert.ok(failed <= STRAY_FAILURES);
  });
});
