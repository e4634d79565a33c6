import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';
import { type Estate, listChangedKeys } from '../estate.ts';
import { listDeliveries, viewMinions } from '../merge.ts';
import { applyProposal, TRUSTED_USER } from '../operations/reviews.ts';
import { findOwner, listTeamsOf } from '../users.ts';
import type { Invariant } from './invariant.ts';

export const protectedMinionsNeedApproval: Invariant =
  (run) =>
  async ({ before, after, previous, step, applied, count }) => {
    for (const [id, { approvers }] of Object.entries(before.protections)) {
      const changes = describeChanges(before, after, id);
      const keys = Object.keys(changes);
      if (keys.length === 0) continue;
      const isRemoval =
        ['deleteMinion', 'moveMinion'].includes(step.kind) && keys.every((key) => !(key in after.minions));
      if (isRemoval && step.user === TRUSTED_USER) {
        count('protected changes by trust');
      } else if (step.way === 'emergency' && step.user === 'admin') {
        const { body } = await run.world.send('lead', { route: 'GET /proposals', query: { limit: '1' } });
        const [{ state, clock, protections }] = body.items;
        // An apply may then close proposals, which moves the clock again.
        assert.ok(
          state === 'overridden' && clock > previous.tick && protections.includes(id),
          'the emergency left no record',
        );
        count('protected changes by emergency');
      } else {
        // An approval covers only the changes that its approver could have seen.
        const isApproved = [...(applied?.approvals ?? [])].some(
          ([user, seen]) =>
            applied !== undefined &&
            approvers.includes(user) &&
            user !== applied.step.user &&
            keys.every(
              (key) =>
                !(key in seen.minions) ||
                isDeepStrictEqual(describeChanges(seen, applyProposal(applied, seen), id)[key], changes[key]),
            ),
        );
        assert.ok(isApproved, `${JSON.stringify(changes)} happened without an approval for ${id}`);
        count('protected changes by approval');
      }
    }
  };

/** Returns the values that change on each minion that a protection covers before or after. */
function describeChanges(before: Estate, after: Estate, id: string): Record<string, unknown> {
  const views = [viewMinions(before), viewMinions(after)];
  const changes: Record<string, unknown> = {};
  for (const key of Object.keys({ ...before.minions, ...after.minions })) {
    if (!views.some((view) => view[key]?.collections.includes(id))) continue;
    const from = listDeliveries(views[0]?.[key]) ?? {};
    const to = listDeliveries(views[1]?.[key]) ?? {};
    const sources = listChangedKeys(from, to).map((source) => {
      const previous = Object(from[source]);
      const current = Object(to[source]);
      return source === 'auto' ? listChangedKeys(previous, current).map((name) => [name, current[name]]) : [];
    });
    if (sources.length > 0) changes[key] = Object.fromEntries(sources.flat());
  }
  return changes;
}

/** A team's values can reach a shared host, but its schemas, tasks and protections would bind the host's owner. */
export const teamsConstrainNoOthers: Invariant =
  () =>
  ({ before, after, cause, count }) => {
    const teams = listTeamsOf(cause.user);
    if (teams.length === 0 || before === after) return;
    for (const key of Object.keys(after.minions)) {
      if (teams.includes(String(findOwner(after, `minion ${key}`)))) continue;
      const gained = listConstraints(after, key).difference(listConstraints(before, key));
      assert.deepEqual([...gained], [], `${cause.user} has bound ${key} to ${[...gained].join(' and ')}`);
    }
    count("teams' changes");
  };

function listConstraints(estate: Estate, key: string): Set<string> {
  const { collections = [], extras = {} } = viewMinions(estate)[key] ?? {};
  return new Set([
    ...collections.flatMap((id) =>
      id in estate.schemas ? `the schema ${JSON.stringify(estate.schemas[id])} of ${id}` : [],
    ),
    ...collections.flatMap((id) => (id in estate.protections ? `the protection of ${id}` : [])),
    ...Object.keys(extras).filter((scope) => scope.startsWith('task')),
  ]);
}
