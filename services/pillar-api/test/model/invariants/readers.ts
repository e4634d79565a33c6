import assert from 'node:assert/strict';
import {
  type Estate,
  getAddress,
  isLookupName,
  listMarkers,
  listSecrets,
  type Marker,
  type Pillar,
  parseEnvName,
} from '../estate.ts';
import { listReferencedNames, viewMinions } from '../merge.ts';
import { listReaders, listSecretRefs, listTeamsOf, type User } from '../users.ts';
import type { Invariant } from './invariant.ts';

type Secret = {
  /** The pillar that holds it, or held it last. The history of a deleted collection stays with its parent. */
  home: Pillar;
  place: string;
  /** Everyone who could reveal it at some time. */
  readers: Set<User>;
};

/**
 * Only someone who may reveal a secret can give it another reader or another place, or refer to it. A minion that
 * gains a scope gains its secrets, which is the route that the manual documents.
 */
export const secretsGainNoReaders: Invariant = () => {
  const secrets = new Map<string, Secret>();
  return ({ before, after, cause, count }) => {
    if (before === after) return;
    const mayReveal = (pillar: Pillar) => listReaders(before, pillar).includes(cause.user);
    const stored = new Set<string>();
    for (const pillar of Object.values(after.pillars))
      for (const { text, path } of listSecrets(pillar)) {
        const place = `${getAddress(pillar)}:${path}${pillar.hidden ? ', hidden' : ''}`;
        const readers = listReaders(after, pillar);
        const known = secrets.get(text) ?? { home: pillar, place, readers: new Set(readers) };
        const gained = readers.filter((user) => !known.readers.has(user));
        // Hiding a secret narrows it, and a minion takes its pillars along.
        const isMoved =
          ![known.place, `${known.place}, hidden`].includes(place) && cause.kind !== 'moveMinion';
        if (gained.length > 0 || isMoved) {
          assert.ok(
            mayReveal(known.home),
            `${cause.user} may not reveal ${known.place}, but gave it to [${gained}] at ${place}`,
          );
          count('secrets with new readers or places');
        }
        secrets.set(text, { home: pillar, place, readers: known.readers.union(new Set(readers)) });
        stored.add(text);
      }
    for (const [text, secret] of secrets) {
      if (stored.has(text)) continue;
      if (Object.values(after.pillars).some(({ value }) => value === text)) {
        assert.ok(mayReveal(secret.home), `${cause.user} may not reveal ${secret.place}, but made it plain`);
        secrets.delete(text);
        continue;
      }
      const id = secret.home.scope.replace('collection ', '');
      if (id in before.collections && !(id in after.collections))
        secret.home = { ...secret.home, scope: `collection ${before.collections[id]?.parent}` };
      if (mayReveal(secret.home))
        for (const user of listReaders(after, secret.home)) secret.readers.add(user);
    }
    if (cause.kind === 'moveMinion') return;
    const isAllowed = (target: Pillar) =>
      mayReveal(target) ||
      listTeamsOf(cause.user)
        .flatMap(listSecretRefs)
        .some((prefix) => target.name.startsWith(prefix));
    for (const [address, pillar] of Object.entries(after.pillars)) {
      const existing = listMarkers(before.pillars[address]?.value ?? null).map((marker) =>
        JSON.stringify(marker),
      );
      for (const marker of listMarkers(pillar.value).filter(
        (other) => !existing.includes(JSON.stringify(other)),
      ))
        for (const target of listSecretTargets(after, pillar, marker))
          assert.ok(
            isAllowed(target),
            `${cause.user} may not reveal ${getAddress(target)}, but referred to it in ${address}`,
          );
    }
  };
};

/** Lists the pillars with secrets that a reference finds, for any of the minions that get it. */
function listSecretTargets(estate: Estate, { scope, name }: Pillar, marker: Marker): Pillar[] {
  if (!marker.tag.startsWith('!secret-')) return [];
  return Object.values(viewMinions(estate))
    .filter(({ auto }) => auto.scopes.includes(scope))
    .flatMap(({ auto, envs, mergeFor }) => {
      const { env } = parseEnvName(name);
      if (env !== undefined) return envs.includes(env) ? mergeFor(env) : [];
      return isLookupName(name) ? envs.map(mergeFor) : auto;
    })
    .flatMap(({ layers }) =>
      listReferencedNames(marker).flatMap((target) => layers.get(target)?.at(-1) ?? []),
    )
    .filter((target) => listSecrets(target).length > 0);
}
