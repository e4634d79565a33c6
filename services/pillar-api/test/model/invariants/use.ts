import assert from 'node:assert/strict';
import { findCutOff } from '../cut-off.ts';
import { getAddress, isLookupName, listChangedKeys, type Pillar, parseEnvName } from '../estate.ts';
import { FILE_ENVS, type Lookup, lookUp } from '../lookups.ts';
import { viewHosts } from '../merge.ts';
import type { Run } from '../run.ts';
import { isScoped, listTeamsOf } from '../users.ts';
import type { Invariant } from './invariant.ts';

/** A host's own grains, and its deletion, are never refused. */
const EXEMPT_KINDS = ['sendGrains', 'deleteGrains', 'deleteMinion'];

export const usersAreNotCutOff: Invariant =
  () =>
  ({ step, cause, before, after, intended, previous, response, count }) => {
    const { certain, possible } = findCutOff(previous.uses, before, intended, cause);
    const isExempt = EXEMPT_KINDS.includes(cause.kind);
    const isWaived = step.way === 'force' || (step.way === 'emergency' && !('repository' in step.args));
    if (
      !JSON.stringify(response.body).includes('would take a secret from minions') ||
      response.status < 300
    ) {
      if (after === before || certain.length === 0) return;
      assert.ok(isExempt || isWaived, `the change has cut off ${certain.join(', ')}`);
      return count(isExempt ? 'exempt cut-offs' : 'forced cut-offs');
    }
    assert.ok(!isExempt && !isWaived, `the change needed no check: ${response.body.detail}`);
    // Those who can't read every scope are also refused for what might be there, or the answer would tell them.
    if (!isScoped(step.user) && listTeamsOf(step.user).length === 0)
      assert.ok(possible.length > 0, `nobody would be cut off, but ${response.body.detail}`);
    count(certain.length > 0 ? 'refused cut-offs' : 'refused possible cut-offs');
  };

/** Asks who uses a value of a lookup secret, preferring one that the step touched. */
export const usersAreTrue: Invariant =
  (run) =>
  async ({ step, before, after, sample, isDue, count }) => {
    const asksAboutAny = isDue(6) || ['lookUp', 'doubtRecords', 'setEnvironments'].includes(step.kind);
    const touched = listChangedKeys(before.pillars, after.pillars);
    const values = Object.values(after.pillars).filter(
      (pillar) => isLookupName(pillar.name) && (asksAboutAny || touched.includes(getAddress(pillar))),
    );
    for (const pillar of sample(values, 1)) {
      const params = { pid: String(run.stored.get(getAddress(pillar))?.pid) };
      const { status, body } = await run.world.send('lead', { route: 'GET /pillars/:pid/reach', params });
      assert.equal(status, 200, body.detail);
      const { uses, envs } = findAudience(run, pillar);
      const told = `the reach of ${getAddress(pillar)} is ${JSON.stringify(body)}, but the model has ${JSON.stringify(uses)} in [${[...envs]}]`;
      const items: { master: string; minion_id: string; use: string }[] = body.items;
      assert.deepEqual(
        Object.fromEntries(items.map(({ master, minion_id, use }) => [`${master}/${minion_id}`, use])),
        uses,
        told,
      );
      const listWith = (use: string) => Object.keys(uses).filter((key) => uses[key] === use);
      assert.deepEqual(
        { ...body.lookup, envs: body.lookup.envs.toSorted(), minions: body.lookup.minions.toSorted() },
        {
          envs: [...envs].filter((env) => env !== undefined).sort(),
          other_envs: envs.has(undefined),
          reached: items.length,
          users: listWith('known').length,
          assumed_users: listWith('assumed').length,
          minions: listWith('known').sort(),
        },
        told,
      );
      count(listWith('known').length > 0 ? 'users' : 'secrets without users');
    }
  };

/** `envs` has undefined for the environments that a master doesn't list. */
function findAudience({ estate, uses: records }: Run, pillar: Pillar) {
  const { name } = parseEnvName(pillar.name);
  const uses: Record<string, string> = {};
  const envs = new Set<string | undefined>();
  for (const [key, view] of Object.entries(viewHosts(estate))) {
    const getsIt = (lookup: Lookup) => {
      const { winner, sources } = lookUp(view, lookup);
      return winner !== undefined && sources.includes(pillar);
    };
    for (const env of FILE_ENVS.filter((other) => getsIt({ name, env: other }))) {
      envs.add(view.envs.find((listed) => listed === env));
      const record = records.get(key);
      uses[key] = record?.lookups.some(getsIt) ? 'known' : record?.isComplete === false ? 'assumed' : 'none';
    }
  }
  return { uses, envs };
}
