import assert from 'node:assert/strict';
import { once } from 'node:events';
import { ESTATE_EVENT_SOURCE } from '@colonnade/contracts';
import { isService, listChangedKeys, listHosts } from '../estate.ts';
import { listNewlyBroken } from '../merge.ts';
import { MODEL_OPERATIONS } from '../operations/index.ts';
import { splitKey } from '../operations/minions.ts';
import { type Invariant, PATIENCE_MS } from './invariant.ts';

/** A write changes the model's pillars and no others, and a refused one leaves no trace. */
export const writesAreExact: Invariant = (run) => async (context) => {
  const { step, before, after, previous, isAccepted } = context;
  if (!isAccepted) assert.equal(run.clock.tick, previous.tick, 'a refused change has moved the clock');
  assert.deepEqual(
    [...run.stored.keys()].sort(),
    Object.keys(after.pillars).sort(),
    'the store has other pillars',
  );
  for (const address of listChangedKeys(before.pillars, after.pillars))
    assert.ok((run.stored.get(address)?.tick ?? Infinity) > previous.tick, `${address} has no new version`);
  const isWaived = ['force', 'emergency'].includes(step.way) && !('repository' in step.args);
  if (MODEL_OPERATIONS[step.kind]?.checksReferences && !isWaived)
    assert.deepEqual(listNewlyBroken(before, after), [], 'a checked change has broken a pillar');
  // A minion that moves to another master under the same ID is not deleted.
  const movedIds = listHosts(after).flatMap((key) => (key in before.minions ? [] : splitKey(key).id));
  const deletions = listHosts(before).filter(
    (key) => !(key in after.minions) && !movedIds.includes(splitKey(key).id),
  );
  if (deletions.length > 0 || step.kind.endsWith('Minion')) await run.world.flushBus();
  const hookRuns = run.world.seen.deletionHookRuns - previous.deletionHookRuns;
  assert.equal(hookRuns, deletions.length, 'the hooks must run once for each deletion of a minion');
};

/** Each pillar with a new version has an event, unless it is part of an import, an apply or a task. No other pillar has one. */
export const eventsAreExact: Invariant =
  (run) =>
  async ({ cause, before, after, previous }) => {
    const { seen } = run.world;
    const listVersions = (stored: typeof run.stored) =>
      new Set([...stored.values()].map(({ pid, tick }) => `${pid} ${tick}`));
    const pids = new Set(
      [...listVersions(previous.stored).symmetricDifference(listVersions(run.stored))].map((version) =>
        version.replace(/ .*/u, ''),
      ),
    );
    const hasMinionChange = listChangedKeys(before.minions, after.minions).some((key) => !isService(key));
    const isBulk = MODEL_OPERATIONS[cause.kind]?.routes.some((route) =>
      /\/(?:import|estate-files|tasks)/u.test(route),
    );
    const expected = isBulk ? [] : [...pids, ...(hasMinionChange ? ['minion'] : [])];
    const signal = AbortSignal.timeout(PATIENCE_MS);
    for (;;) {
      const events = seen.events.filter(
        ({ source, clock }) => source === ESTATE_EVENT_SOURCE && Number(clock) > previous.tick,
      );
      const subjects = events.map(({ type, data }) => data.pid ?? type.split('.')[1]);
      for (const { type, data } of events)
        assert.ok(data.pid === undefined || pids.has(data.pid), `${type} is about an unchanged pillar`);
      if (expected.every((subject) => subjects.includes(subject)) && (pids.size === 0 || events.length > 0))
        break;
      assert.ok(!signal.aborted, `the events are about [${subjects}] instead of [${expected}]`);
      await once(seen.signals, 'event', { signal }).catch(() => {});
    }
  };
