// Installs on a host that has only sshd, systemd, Redis and HAProxy. Each test builds on the previous one.
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { getToolsCacheDir } from '@colonnade/embedded/servers';
import { waitFor } from '@colonnade/test-support/wait-for';
import type { SimulatedHost } from './hosts.ts';
import { stageRuntimeArchive } from './runtime-archive.ts';
import { HOOK_LOG, LONG_WAIT, type Site, skipWithoutSite, startSite } from './site.ts';

const DRY_RUN = 'colonnade deploy apply --dry-run';

describe('a stock host', { skip: await skipWithoutSite(), timeout: 1_200_000 }, () => {
  let site: Site;
  let host: SimulatedHost;
  let archive: string;

  before(async () => {
    site = await startSite(3, ['node', 'nats-server', 'mongod']);
    [, host] = site.hosts.all;
    // The host shares this machine's /usr.
    await host.sh('for file in $(which -a node nats-server); do mount --bind /dev/null $file; done');
    await site.writeSiteConfig({ hosts: [host.address] });
    archive = await stageRuntimeArchive(site.operator);
  });
  after(() => site?.[Symbol.asyncDispose]());

  test('the dry run prints the command that installs HAProxy, and names a port that is in use', async () => {
    await host.sh(`mount --bind /dev/null /usr/sbin/haproxy
printf 'ID=debian\\nVERSION_ID="12"\\n' >/etc/os-release
systemd-run --unit other /usr/sbin/sshd -D -f /etc/sshd_config -p 8443
until ss -Hltn | grep -q :8443; do sleep 0.2; done`);
    const { code, stderr } = await site.operator.attempt(DRY_RUN);
    await host.sh('umount /usr/sbin/haproxy; systemctl stop other');
    assert.equal(code, 2);
    assert.match(
      stderr,
      /needs haproxy 2\.4 or later, which is not installed; port 8443 is in use .* ports\.api/u,
    );
    assert.match(stderr, /^ +apt-get update && apt-get install -y haproxy$/mu);
    assert.doesNotMatch(stderr, /needs (?:node|nats-server)/u);
  });

  test('an archive that is altered or unlisted is refused', async () => {
    const { assertRefused, run } = site.operator;
    await assertRefused(
      `cp ${archive} intact; echo >>${archive}; colonnade deploy apply`,
      /does not match its checksum/u,
    );
    await assertRefused(
      `mv intact ${archive}; mv SHA256SUMS sums; colonnade deploy apply`,
      /cannot be verified/u,
    );
    await run('mv sums SHA256SUMS; [ ! -e secrets ]');
    await host.sh('[ ! -e /opt/colonnade ]');
  });

  test('one command installs it, and Salt gets a secret', async () => {
    const { run } = site.operator;
    assert.match(await run(DRY_RUN), /runtime\/node-26\S+ +unpack\n.*runtime\/nats-server-2\S+ +unpack$/mu);
    await run(`printf '#!/usr/bin/env node\\nrequire("fs").writeFileSync("${HOOK_LOG}", process.execPath)\\n' >hooks.d/pillar-changed/10-note
colonnade deploy apply; . ./cli.env; colonnade deploy master salt-east
printf first | colonnade pillar create password --root --secret`);
    await site.waitForSaltPassword('first');
    await host.sh('/opt/colonnade/bin/colonnade audit tail --lines 1 --once');
    const hookRanWith = await waitFor('the hook', () => host.sh(`cat ${HOOK_LOG}`), LONG_WAIT);
    assert.match(hookRanWith, /^\/opt\/colonnade\/runtime\/node-/u);
  });

  test('later runs need no archive', async () => {
    assert.equal(await site.operator.run(`rm ${archive}; ${DRY_RUN}`), '');
  });

  test('without an archive, a program comes from the tools cache', async () => {
    await host.sh('rm -r /opt/colonnade/runtime/nats-server-*');
    const output = await site.operator.run(`export COLONNADE_CACHE='${getToolsCacheDir(process.env)}'
colonnade deploy apply 2>&1`);
    assert.match(output, /unpacking nats-server-[\d.]+$/mu);
    await host.sh('/opt/colonnade/runtime/nats-server-*/bin/nats-server --version');
  });
});
