// Checks that everything survives the loss of the host that runs the leading hook-runner and the first audit log.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import https from 'node:https';
import { json } from 'node:stream/consumers';
import { waitFor } from '@colonnade/test-support/wait-for';
import type { SimulatedHost } from './hosts.ts';
import { compileInSalt } from './operator.ts';
import { HOOK_LOG, LONG_WAIT, type Site } from './site.ts';

/** One hook vetoes the deletion of the minion `kept`, and another refuses policies that contain "refused". */
export const VETO_HOOKS = `mkdir hooks.d/node-pre-deletion hooks.d/policy-generation-node-ready
printf '#!/bin/sh\\n[ "$RUDDER_NODE_ID" != kept ]\\n' >hooks.d/node-pre-deletion/10-veto
printf '#!/bin/sh\\n! grep -q refused "$RUDDER_POLICIES_DIRECTORY_NEW/pillar.json"\\n' >hooks.d/policy-generation-node-ready/10-check
chmod +x hooks.d/*/10-*`;

type Page<Item> = { items: Item[]; next_cursor: string | null };
type Minions = { minion_id: string }[];
type Generation = { id: string; refresh?: string; updated: Minions; failed: Minions };

export function findLeader(runners: readonly SimulatedHost[]): Promise<SimulatedHost> {
  const pickIfLeader = async (host: SimulatedHost) => {
    const metrics = await (await fetch(`http://${host.address}:8086/metrics`)).text();
    return /^colonnade_hook_runner_leads\S* 1$/mu.test(metrics) ? host : [];
  };
  return waitFor('a leader', async () => (await Promise.all(runners.map(pickIfLeader))).flat()[0], LONG_WAIT);
}

/** Returns a function that reads from one host's API, which is cheaper than running the CLI. */
async function createApiReader({ operator }: Site, host: SimulatedHost) {
  const read = (name: string) => readFile(operator.resolvePath(`secrets/${name}`), 'utf8');
  const [ca, token] = await Promise.all([read('ca.crt'), read('admin-token')]);
  const headers = { authorization: `Bearer ${token.trim()}` };
  return <Body>(path: string) =>
    waitFor(
      path,
      async () => {
        const [response] = await once(
          https.get(`https://${host.address}:8443${path}`, { ca, headers }),
          'response',
        );
        const body = await json(response);
        assert.equal(response.statusCode, 200, JSON.stringify(body));
        return body as Body;
      },
      LONG_WAIT,
    );
}

/**
 * Starts an audit search.
 * @returns a function that finishes the search and asserts that it has no gaps or duplicates
 */
export async function beginAuditSearch(site: Site, survivor: SimulatedHost) {
  const get = await createApiReader(site, survivor);
  const fetchPage = (cursor: string | null) =>
    get<Page<{ audit_id: string }>>(
      `/audit?kind=change&limit=2${cursor ? `&cursor=${encodeURIComponent(cursor)}` : ''}`,
    );
  async function collectIds({ items, next_cursor }: Page<{ audit_id: string }>): Promise<string[]> {
    const ids = items.map(({ audit_id }) => audit_id);
    return next_cursor === null ? ids : [...ids, ...(await collectIds(await fetchPage(next_cursor)))];
  }
  const firstPage = await fetchPage(null);
  assert.ok(firstPage.next_cursor);
  const allIds = await collectIds(firstPage);
  return {
    assertFinishes: async () => assert.deepEqual(await collectIds(firstPage), allIds),
    async assertStillFound() {
      const currentIds = await collectIds(await fetchPage(null));
      assert.deepEqual(
        currentIds.filter((id) => allIds.includes(id)),
        allIds,
      );
    },
  };
}

/**
 * Gives a served minion one pillar that is accepted, then one that is rejected.
 * @returns a function that checks the standby after the host is lost
 */
export async function prepareTakeover(site: Site, standby: SimulatedHost) {
  const { operator } = site;
  const get = await createApiReader(site, standby);
  const formatMinionFlags = (minion: string) => `--master salt-north --minion ${minion}`;
  async function listGenerationsAfter(id = ''): Promise<Generation[]> {
    const { items } = await get<Page<{ id: string }>>('/generations');
    return await Promise.all(
      items
        .filter((generation) => generation.id > id)
        .map((generation) => get<Generation>(`/generations/${generation.id}`)),
    );
  }
  const hasMinion = (minions: Minions, id: string) => minions.some(({ minion_id }) => minion_id === id);
  const waitForGeneration = (
    description: string,
    predicate: (generation: Generation) => boolean,
    after?: string,
  ) => waitFor(description, async () => (await listGenerationsAfter(after)).find(predicate), LONG_WAIT);
  const fetchServedMotd = async () => (await compileInSalt(operator, 'salt-north', 'served')).motd;

  await operator.run(`colonnade deploy master salt-north; colonnade master set salt-north --serve generation
colonnade minion set salt-east kept
for minion in changed doomed served; do colonnade minion set salt-north $minion; done
colonnade pillar create motd ${formatMinionFlags('served')} --value accepted`);
  await waitFor('the accepted pillar', async () => (await fetchServedMotd()) === 'accepted', LONG_WAIT);
  await operator.run(`colonnade pillar set motd ${formatMinionFlags('served')} --value refused`);
  const refusedGeneration = await waitForGeneration('the refusal', ({ failed }) =>
    hasMinion(failed, 'served'),
  );

  /**
   * Call this at the moment the host is lost.
   * @returns how many milliseconds each duty took to resume
   */
  async function waitUntilResumed() {
    const lostAtMs = Date.now();
    const measureResumeMs = (step: Promise<unknown>) => step.then(() => Date.now() - lostAtMs);
    const leaderElected = findLeader([standby]);
    // A write that fails during the failover may still have been stored.
    const changed = site.retryCommand(
      `colonnade pillar get motd ${formatMinionFlags('changed')} || colonnade pillar create motd ${formatMinionFlags('changed')} --value new`,
    );
    const canStart = Promise.all([leaderElected, changed]);
    const isRefresh = ({ updated, refresh }: Generation) =>
      hasMinion(updated, 'changed') && refresh === 'notified';
    const [lead, writes, generations, hooks, refreshes] = await Promise.all(
      [
        leaderElected,
        changed,
        leaderElected.then(async () =>
          assert.equal(await waitFor('a served pillar', fetchServedMotd, LONG_WAIT), 'accepted'),
        ),
        canStart.then(() => waitFor('a hook on the standby', () => standby.sh(`cat ${HOOK_LOG}`), LONG_WAIT)),
        canStart.then(() => waitForGeneration('the refresh', isRefresh, refusedGeneration.id)),
      ].map(measureResumeMs),
    );
    return { writes, lead, hooks, refreshes, 'served generations': generations };
  }

  async function assertNothingLost(): Promise<void> {
    await operator.assertRefused('colonnade minion delete salt-east kept --yes', /10-veto refused/u);
    await operator.run('colonnade minion delete salt-north doomed --yes');
    const updated = (await listGenerationsAfter(refusedGeneration.id)).flatMap(
      (generation) => generation.updated,
    );
    assert.deepEqual(
      updated.map(({ minion_id }) => minion_id),
      ['changed'],
    );
    assert.equal(await fetchServedMotd(), 'accepted');

    await operator.run(`for minion in changed served; do
  colonnade pillar delete motd ${formatMinionFlags('$minion')} --yes; colonnade minion delete salt-north $minion --yes
done
colonnade master delete salt-north --yes; rm -r secrets/masters/salt-north`);
  }

  return { waitUntilResumed, assertNothingLost };
}
