import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';
import { LOOKUP_DIGEST_KEY } from '@colonnade/contracts';
import { type Estate, getAddress, isLookupName, listChangedKeys, listHosts, listMarkers } from '../estate.ts';
import { describeLookup, type Lookup, listChangedLookups, lookUp } from '../lookups.ts';
import { viewHosts } from '../merge.ts';
import { LOOKUPS } from '../operations/contents.ts';
import { splitKey } from '../operations/minions.ts';
import { need, type Run } from '../run.ts';
import type { Invariant } from './invariant.ts';

/** A new digest is what refreshes a minion. It must change for every user of a value, and for no other complete record. */
export const digestsFollowUse: Invariant = (run) => {
  let digests = new Map<string, unknown>();
  return async ({ step, before, after, previous, count }) => {
    if (run.clock.tick === previous.tick && isDeepStrictEqual(run.uses, previous.uses)) return;
    const earlier = digests;
    digests = await readDigests(run);
    const touchesSecret = listChangedKeys(before.pillars, after.pillars).some((address) =>
      isLookupName(need(after.pillars[address] ?? before.pillars[address]).name),
    );
    for (const [key, digest] of digests) {
      if (!earlier.has(key) || step.kind === 'doubtRecords') continue;
      const use = previous.uses.get(key);
      const lookups = use?.isComplete ? use.lookups : LOOKUPS;
      const changed = listChangedLookups(before, after, key, lookups).map(describeLookup);
      const isSameDigest = isDeepStrictEqual(digest, earlier.get(key));
      if (changed.length > 0) {
        assert.ok(!isSameDigest, `${key} keeps its digest, although ${changed.join(' and ')} changed`);
        count('changed digests');
      } else if (
        use?.isComplete &&
        isDeepStrictEqual(
          listInputs(before, previous.stored, key, lookups),
          listInputs(after, run.stored, key, lookups),
        )
      ) {
        assert.ok(isSameDigest, `${key} has a new digest, but uses only [${lookups.map(describeLookup)}]`);
        if (touchesSecret) count('digests of non-users');
      }
    }
  };
};

/** Leaves out the minions whose pillars don't compile. */
async function readDigests({ world, estate }: Run): Promise<Map<string, unknown>> {
  const keys = listHosts(estate);
  const { items } = await world.compile(
    keys.map(splitKey).map(({ master, id }) => ({ master, minion_id: id })),
  );
  assert.equal(items.length, keys.length);
  return new Map(
    items.flatMap((item, index) =>
      item.ok ? [[String(keys[index]), Object(item.result.pillar)[LOOKUP_DIGEST_KEY]]] : [],
    ),
  );
}

/** Describes the versions and grains that some lookups draw on, or would if the master listed their environments. */
function listInputs(estate: Estate, stored: Run['stored'], key: string, lookups: readonly Lookup[]) {
  const view = need(viewHosts(estate)[key]);
  return lookups.map((lookup) => {
    const { sources } = lookUp({ ...view, envs: [lookup.env ?? 'base'] }, lookup);
    const readsGrain = sources
      .flatMap(({ value }) => listMarkers(value))
      .some(({ text }) => text.startsWith('colonnade:'));
    return [sources.map((pillar) => stored.get(getAddress(pillar))), readsGrain && estate.sites[key]];
  });
}
