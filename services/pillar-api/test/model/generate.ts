// Chooses steps that will probably succeed, because a refused step proves little. A few are left to chance.
import { OPERATIONS, type Operation } from '@colonnade/contracts';
import { createRandom } from '@colonnade/test-support/random';
import { findCutOff } from './cut-off.ts';
import { type Estate, getBranch, listChangedKeys, listMarkers, parseAddress } from './estate.ts';
import { predict } from './execute.ts';
import { listNewlyBroken, viewMinions } from './merge.ts';
import { MODEL_OPERATIONS } from './operations/index.ts';
import type { Chooser, Draft } from './operations/operation.ts';
import { TRUSTED_USER } from './operations/reviews.ts';
import { Inapplicable, need, type Run, type Step, type Way } from './run.ts';
import { findOwner, listTeamsOf, may, USER_NAMES, type User } from './users.ts';

const REVIEWABLE = new Set(
  (OPERATIONS as readonly Operation[]).filter(({ reviewable }) => reviewable).map(({ name }) => name),
);
const FORCEABLE = new Set(
  (OPERATIONS as readonly Operation[])
    .filter(({ query }) => Object(query).shape?.force !== undefined)
    .map(({ name }) => name),
);
const TOTAL_WEIGHT = Object.values(MODEL_OPERATIONS).reduce((sum, { weight }) => sum + weight, 0);

/** Returns a function that chooses a step for the run's current estate. */
export function createStepGenerator(run: Run, seed: number): (n: number) => Step {
  const random = createRandom(seed);
  const { chance, pick, below } = random;
  const one = <T>(list: readonly T[]) => need(pick(list));
  // Every other run begins by trying to protect a collection.
  const protection = { kind: 'protect', args: { id: 'web-prod', approvers: ['lead', 'web-lead'] } };
  const queue: Draft[] = seed % 2 === 1 ? [protection] : [];
  let count = 0;

  function chooseDrafts(): Draft[] {
    const chooser: Chooser = {
      ...random,
      one,
      run,
      estate: run.estate,
      unique: (prefix) => `${prefix}${++count}`,
    };
    let position = (below(1e6) / 1e6) * TOTAL_WEIGHT;
    for (const [kind, operation] of Object.entries(MODEL_OPERATIONS)) {
      position -= operation.weight;
      if (position >= 0) continue;
      const args = operation.choose(chooser);
      return [...(operation.prepare?.(args, chooser) ?? []), { kind, args }];
    }
    return [];
  }

  function complete(draft: Draft, n: number): Step {
    const operation = need(MODEL_OPERATIONS[draft.kind]);
    const before = run.estate;
    const after = predict(run, { ...draft, n });
    const isBreaking = listNewlyBroken(before, after).length > 0;
    need(!isBreaking || chance(0.15));
    const isCareful = chance(0.6);
    const likely =
      operation.users?.(draft.args, run) ??
      USER_NAMES.filter((user) => mayChange(user, before, after, isCareful));
    const members = likely.filter((user) => listTeamsOf(user).length > 0);
    // The first step is never left to chance, because it may be the run's only protection.
    const user =
      chance(0.06) && n > 1 ? pick(USER_NAMES) : one(members.length > 0 && chance(0.3) ? members : likely);
    const isReviewable = REVIEWABLE.has(String(operation.routes[0]));
    const isHeld =
      operation.change !== undefined && draft.kind !== 'applyProposal' && isProbablyHeld(before, after);
    need(isReviewable || !isHeld || chance(0.2));
    if (isHeld && draft.kind.endsWith('Minion') && chance(0.5))
      return { ...draft, n, user: TRUSTED_USER, way: 'direct' };
    const ways: Way[] = ['direct'];
    if (isBreaking && draft.kind.endsWith('Pillar')) ways.push('force');
    if (
      FORCEABLE.has(String(operation.routes[0])) &&
      findCutOff(run.uses, before, after, draft).certain.length > 0
    )
      ways.push('force', 'force');
    if (isReviewable && isHeld && chance(0.88))
      return { ...draft, n, user, way: user === 'admin' && chance(0.5) ? 'emergency' : 'propose' };
    if (isReviewable && chance(0.15)) return { ...draft, n, user, way: pick(['propose', 'preview']) };
    return { ...draft, n, user, way: pick(ways) };
  }

  return (n) => {
    for (;;) {
      try {
        if (queue.length === 0 && run.proposals.has(n - 1) && chance(0.7)) {
          const args = { proposal: n - 1 };
          const isProtected = Object.keys(run.estate.protections).length > 0;
          queue.push(...(isProtected ? [{ kind: 'approve', args }] : []), { kind: 'applyProposal', args });
        }
        if (queue.length === 0) queue.push(...chooseDrafts());
        return complete(need(queue.shift()), n);
      } catch (error) {
        if (!(error instanceof Inapplicable)) throw error;
      }
    }
  };
}

/** Lists the scopes whose records differ, other than pillars. */
function listChangedScopes(before: Estate, after: Estate): string[] {
  const minions = listChangedKeys(before.minions, after.minions);
  const memberships = minions.flatMap((key) => [
    ...new Set(before.minions[key]?.collections).symmetricDifference(
      new Set(after.minions[key]?.collections),
    ),
  ]);
  const collections = [
    ...memberships,
    ...listChangedKeys(before.collections, after.collections),
    ...listChangedKeys(before.schemas, after.schemas),
    ...listChangedKeys(before.protections, after.protections).filter((id) => id in before.protections),
  ];
  return [
    ...minions.map((key) => `minion ${key}`),
    ...collections.map((id) => `collection ${id}`),
    ...listChangedKeys(before.tasks, after.tasks).map((label) => `task ${label}`),
  ];
}

/** @param isCareful also asks for the right to reveal, wherever the server might */
function mayChange(user: User, before: Estate, after: Estate, isCareful: boolean): boolean {
  const mayEdit = (scope: string) => {
    const [kind, id = ''] = scope.split(' ');
    const tables = (estate: Estate) => (kind === 'task' ? estate.tasks : estate.collections);
    const estates = [before, after].filter((estate) => kind === 'minion' || id in tables(estate));
    return estates.every((estate) => may(estate, user, 'editor', scope));
  };
  const pillars = listChangedKeys(before.pillars, after.pillars).flatMap((address) =>
    [before, after].flatMap((estate) =>
      address in estate.pillars ? { estate, ...need(estate.pillars[address]) } : [],
    ),
  );
  const mayWrite = ({ estate, scope, name, value }: (typeof pillars)[number]) => {
    const markers = listMarkers(value);
    const refersToSecrets = markers.some(({ tag }) => tag.startsWith('!secret-'));
    if (isCareful && refersToSecrets && user !== 'admin' && findOwner(estate, scope) !== user) return false;
    const needsReveal =
      isCareful && markers.length > 0 && new Set(pillars.map(({ scope }) => scope)).size > 1;
    return (
      may(estate, user, 'editor', scope, name) &&
      (!needsReveal || may(estate, user, 'secret-reader', scope, name))
    );
  };
  return listChangedScopes(before, after).every(mayEdit) && pillars.every(mayWrite);
}

function isProbablyHeld(before: Estate, after: Estate): boolean {
  const ids = Object.keys(before.protections);
  if (ids.length === 0) return false;
  const held = new Set(['base']);
  for (const estate of [before, after]) {
    for (const { collections, auto, extras } of Object.values(viewMinions(estate)))
      if (ids.some((id) => collections.includes(id)))
        for (const scope of [...auto.scopes, ...Object.keys(extras)]) held.add(scope);
    for (const branch of Object.keys(estate.collections).map((id) => getBranch(estate, id)))
      if (ids.some((id) => branch.includes(id))) for (const id of branch) held.add(`collection ${id}`);
  }
  const getRules = ({ collections }: Estate) => Object.values(collections).flatMap(({ rule }) => rule ?? []);
  const scopes = [
    ...listChangedScopes(before, after),
    ...listChangedKeys(before.pillars, after.pillars).map((address) => parseAddress(address).scope),
  ];
  return (
    scopes.some((scope) => held.has(scope)) ||
    JSON.stringify([getRules(before), before.masters]) !== JSON.stringify([getRules(after), after.masters])
  );
}
