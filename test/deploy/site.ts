// Sets up three empty hosts, and an operator with the package and a hook to install on them.
import assert from 'node:assert/strict';
import { skipWithoutNodes, skipWithoutSystemd } from '@colonnade/test-support/kube-nodes/network';
import { skipWithoutMongod } from '@colonnade/test-support/mongo';
import { skipWithoutProxy } from '@colonnade/test-support/programs';
import { startSpanCollector } from '@colonnade/test-support/span-collector';
import { waitFor } from '@colonnade/test-support/wait-for';
import { type SimulatedHost, startHosts } from './hosts.ts';
import { compileInSalt, createOperator } from './operator.ts';

/** Poll slowly, because most checks start a program and the hosts need the CPU. */
export const LONG_WAIT = { limitMs: 240_000, everyMs: 1000 };
/** The hook adds a line for each changed pillar. */
export const HOOK_LOG = '/var/lib/colonnade/hook-runner/ran';
const AUDIT_DIR = '/var/lib/colonnade/audit-sink';

export type Site = Awaited<ReturnType<typeof startSite>>;

/** The data that a restore must bring back. */
export type SiteContents = { estate: string; audit: string; hooks: string };

/** Returns the reason the hosts cannot run here, or false if they can. */
export async function skipWithoutSite(): Promise<false | string> {
  return skipWithoutNodes() || skipWithoutSystemd() || skipWithoutProxy() || (await skipWithoutMongod());
}

export const readAuditLog = (host: SimulatedHost): Promise<string> => host.sh(`cat ${AUDIT_DIR}/*.log`);

/** Returns an empty string if the host's hook-runner has not run the hook yet. */
const readHookLog = (host: SimulatedHost) => host.sh(`[ ! -e ${HOOK_LOG} ] || cat ${HOOK_LOG}`);

/** Boots the hosts. Nothing is installed yet. */
export async function startSite(
  hostCount = 3,
  withheld: readonly string[] = [],
  controllers: readonly string[] = [],
) {
  await using setup = new AsyncDisposableStack();
  const operator = setup.use(await createOperator());
  const hosts = setup.use(await startHosts(hostCount, withheld, controllers));
  const collector = setup.use(await startSpanCollector(hosts.gateway));
  await operator.run(`mkdir -p hooks.d/pillar-changed; cd hooks.d/pillar-changed
printf '#!/bin/sh\\necho ran >>${HOOK_LOG}\\n' >10-note; chmod +x 10-note`);

  const retryCommand = (line: string) =>
    waitFor(line, async () => `${await operator.run(line)}\n`, LONG_WAIT);

  async function waitForSaltPassword(password: string): Promise<void> {
    const hasArrived = async () => {
      const pillar = await compileInSalt(operator, 'salt-east', 'web-1');
      assert.equal(pillar.password, password, JSON.stringify(pillar));
      return true;
    };
    await waitFor('the secret in Salt', hasArrived, LONG_WAIT);
  }

  async function readEstate(): Promise<string> {
    const text = await operator.run(
      'colonnade pillar list --json; colonnade history password --root --json; colonnade master list --json',
    );
    // A restored store has new ETags, so that clients cannot overwrite data they have not seen.
    return text.replaceAll(/"etag":"[^,}]+/gu, '');
  }

  async function assertRestored(
    first: SimulatedHost,
    backedUp: SiteContents,
    password: string,
  ): Promise<void> {
    assert.equal(await readEstate(), backedUp.estate);
    // A single host has no Sentinels, so Salt's configuration must be regenerated.
    await operator.run('colonnade deploy master salt-east');
    await waitForSaltPassword(password);
    const audit = new Set((await readAuditLog(first)).split('\n'));
    assert.deepEqual(
      backedUp.audit.split('\n').filter((line) => !audit.has(line)),
      [],
    );
    assert.equal(await readHookLog(first), backedUp.hooks, 'no hook runs again');
    assert.match(await operator.run('colonnade hooks history --event pillar-changed --json'), /10-note/u);
    await retryCommand(`rm -rf log; mkdir log; ssh ${hosts.ssh.join(' ')} ${first.address} tar -c -C ${AUDIT_DIR} . | tar -x -C log
colonnade audit verify --log log/audit.log`);
    const report = await retryCommand('colonnade doctor');
    assert.match(report, /^ok +backup +the last one .* 0 days old/mu);
    assert.match(report, /^ok +proven backup +the last one .* 0 days old/mu);
  }

  /**
   * Asserts that a change after a restore runs its hook once on the first of these hosts, and appears in the audit log
   * of each.
   */
  async function assertWorksAfterRestore(
    sinks: readonly [SimulatedHost, ...SimulatedHost[]],
    backedUp: SiteContents,
  ): Promise<void> {
    await operator.run('colonnade pillar create afterwards --root --value 1');
    const hasRunOnce = async () => (await sinks[0].sh(`cat ${HOOK_LOG}`)) === `${backedUp.hooks}ran\n`;
    await waitFor('its hook', hasRunOnce, LONG_WAIT);
    for (const host of sinks)
      await waitFor(
        'its audit record',
        async () => (await readAuditLog(host)).includes('afterwards'),
        LONG_WAIT,
      );
  }

  const resources = setup.move();
  return {
    operator,
    hosts,
    collector,
    retryCommand,
    waitForSaltPassword,
    assertRestored,
    assertWorksAfterRestore,
    /** Writes `colonnade.yaml`, by default for all hosts. */
    writeSiteConfig: (overrides: object = {}) =>
      operator.writeConfig({
        hosts: hosts.all.map(({ address }) => address),
        url: `https://${hosts.all[1].address}:8443`,
        ssh: hosts.ssh,
        settings: { 'pillar-merger': collector.env, 'crypto-kms': collector.env },
        ...overrides,
      }),
    readContents: async (first: SimulatedHost, leader = first): Promise<SiteContents> => ({
      estate: await readEstate(),
      audit: await readAuditLog(first),
      hooks: await readHookLog(leader),
    }),
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}
