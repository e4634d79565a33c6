import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { before, describe, test } from 'node:test';
import { isSoakTest } from '@colonnade/test-support/generated-cases';
import { skipWithoutGo } from '@colonnade/test-support/go';
import { skipWithoutMongod } from '@colonnade/test-support/mongo';
import { seed } from '@colonnade/test-support/seed';
import { skipWithout } from '@colonnade/test-support/servers';
import type { StreamedEvent } from '@colonnade/test-support/streams';
import { tempDir } from '@colonnade/test-support/temp';
import { checkAuditRecords, checkJournal } from './checks/audit-log.ts';
import type { GroundTruth } from './checks/ground-truth.ts';
import { buildChecker, checkLinearizability } from './checks/linearizability.ts';
import { checkMerges } from './checks/merges.ts';
import { checkEvents, checkWrites } from './checks/writes.ts';
import { ABSENT, assertNoViolations, createHistory, type ObservedMerge, type RunHistory } from './history.ts';
import { type FaultRunResult, runFaults } from './run.ts';
import { planFaults } from './schedule.ts';
import type { StoreKind } from './system.ts';

const FAULT_COUNTS: Record<StoreKind, number> = { sqlite: isSoakTest ? 200 : 12, mongo: 40 };
const skip = skipWithoutGo() || (await skipWithout('nats', 'redis'));
const skipMongo = skip || (await skipWithoutMongod());

async function run(store: StoreKind): Promise<FaultRunResult> {
  const faults = FAULT_COUNTS[store];
  // The runner shows these lines if the file fails.
  const outcome = await runFaults({
    seed,
    faults,
    store,
    limitMs: Number.POSITIVE_INFINITY,
    report: console.error,
  });
  const rerunHint = `again: npm run faults -- --seed ${seed} --faults ${faults} --store ${store}`;
  assertNoViolations(outcome.violations, rerunHint);
  assert.equal(outcome.faults, faults);
  assert.ok(outcome.operations.ok > 50 && outcome.operations.merges > 50, rerunHint);
  return outcome;
}

describe(`faults with seed ${seed}`, { skip, timeout: 3_600_000 }, () => {
  let outcome: FaultRunResult;
  before(() => buildChecker());

  test('no promise is broken on SQLite', async () => {
    outcome = await run('sqlite');
  });

  if (isSoakTest)
    test('no promise is broken on MongoDB', { skip: skipMongo }, async () => {
      await run('mongo');
    });

  describe('the checks, given a tampered copy of the history, report', () => {
    /** Tampers with a copy of the run, and returns the kinds of violations found. */
    async function findViolationsAfter(tamper: (copy: RunEvidence) => void): Promise<Set<string>> {
      const copy = copyEvidence(outcome);
      tamper(copy);
      const { history, truth, events } = copy;
      checkWrites(history, truth);
      checkMerges(history, truth);
      checkEvents(history, truth, events);
      await checkLinearizability(history, truth);
      return new Set(history.violations.map(({ kind }) => kind));
    }

    test('nothing if nothing was changed', async () => {
      assert.deepEqual(await findViolationsAfter(() => {}), new Set());
    });

    test('a merge that returns an outdated value', async () => {
      const kinds = await findViolationsAfter(({ history, truth }) => {
        const { merge, key, older } = findMergeAfterWrite(history, truth);
        (merge.seen as Map<string, string>).set(key, older);
      });
      assert.deepEqual(kinds, new Set(['stale or partial pillar', 'not linearizable']));
    });

    test('a merge that omits a pillar', async () => {
      const kinds = await findViolationsAfter(({ history }) => {
        const merge = history.merges.at(-1) as ObservedMerge;
        (merge.seen as Map<string, string>).set('tree tuned', ABSENT);
      });
      assert.deepEqual(kinds, new Set(['stale or partial pillar', 'not linearizable']));
    });

    test('a merge with an outdated clock', async () => {
      const kinds = await findViolationsAfter(({ history }) => {
        (history.merges.at(-1) as ObservedMerge).clock = 1;
      });
      assert.ok(kinds.has('stale pillar'));
    });

    test('an acknowledged write that is missing', async () => {
      const kinds = await findViolationsAfter(({ history }) => {
        const write = history.operations.findLast(
          (operation) => operation.kind === 'cas' && operation.outcome === 'ok' && operation.value !== ABSENT,
        );
        assert.ok(write);
        history.operations.push({ ...write, value: 'never-written', expect: write.value });
      });
      assert.ok(kinds.has('lost write'));
    });

    test('a lost event, a duplicate event, and two events in the wrong order', async () => {
      const findLastUpdateIndex = (events: StreamedEvent[]) =>
        events.findLastIndex(({ type }) => type === 'pillar.updated');
      const lost = await findViolationsAfter(
        ({ events }) => void events.splice(findLastUpdateIndex(events), 1),
      );
      assert.deepEqual(lost, new Set(['lost event']));
      const duplicated = await findViolationsAfter(
        ({ events }) => void events.push(events.at(-1) as StreamedEvent),
      );
      assert.ok(duplicated.has('event twice'));
      const swapped = await findViolationsAfter(({ events }) => {
        const index = findLastUpdateIndex(events);
        events.splice(index - 1, 2, events[index] as StreamedEvent, events[index - 1] as StreamedEvent);
      });
      assert.deepEqual(swapped, new Set(['events out of order']));
    });
  });
});

test('detects a missing audit record, a duplicate record, and a gap in the journal, across a rotation', async () => {
  await using dir = await tempDir('faults');
  const log = path.join(dir.path, 'audit.log');
  const stageTimestamp = '2026-01-31T12:00:00.000000Z';
  const line = JSON.stringify({
    auditID: 'a',
    stage: 'RequestReceived',
    requestURI: '/pillars',
    stageTimestamp,
  });
  const rotated = path.join(dir.path, 'audit-2026-01-31T12-00-00.000.log');
  for (const file of [rotated, log]) await writeFile(file, `${line}\n`);
  const history = createHistory();
  for (const auditId of ['a', 'b'])
    history.auditedRequests.push({ auditId, stages: ['RequestReceived'], description: 'a write' });
  history.merges.push({ client: 1, minion: 'm1/web', call: 0, return: 1, clock: 1, seen: new Map() });
  await checkAuditRecords(history, log);
  await writeFile(`${rotated}.chain`, '{}\ne 1 0 0 x\n');
  await writeFile(`${log}.chain`, '{}\ne 3 0 0 x\n');
  await checkJournal(history, log, 3);
  assert.deepEqual(
    history.violations.map(({ kind }) => kind),
    ['record twice', 'lost record', 'lost record', 'audit log'],
  );
  assert.equal(history.violations.at(-1)?.detail, 'sequence 3 after 1');
});

test('a seed always produces the same faults, and covers every kind and target before repeating one', () => {
  const targets = { parts: ['a', 'b'], links: ['a-b'], lockable: ['file'] };
  const steps = planFaults(7, 50, targets);
  assert.deepEqual(planFaults(7, 50, targets), steps);
  assert.notDeepEqual(planFaults(8, 50, targets), steps);
  const faults = steps.flatMap((step) => step.faults);
  assert.equal(faults.length, 50);
  const first = faults.slice(0, 9).map(({ kind, target }) => `${kind} ${target}`);
  assert.equal(new Set(first).size, 9);
  for (const step of steps) {
    assert.equal(new Set(step.faults.map(({ target }) => target)).size, step.faults.length);
  }
});

type RunEvidence = { history: RunHistory; truth: GroundTruth; events: StreamedEvent[] };

function copyEvidence({ evidence: { history, truth, events } }: FaultRunResult): RunEvidence {
  const merges = history.merges.map((merge) => ({ ...merge, seen: new Map(merge.seen) }));
  const operations = [...history.operations];
  return { history: { ...history, merges, operations, violations: [] }, truth, events: [...events] };
}

/** Finds a merge that saw a register's newer value, and that started too late to overlap the write. */
function findMergeAfterWrite(
  history: RunHistory,
  truth: GroundTruth,
): { merge: ObservedMerge; key: string; older: string } {
  const key = 'tree tuned';
  const versions = truth.get(key) ?? [];
  // The final value may have been written after the last merge.
  for (let index = versions.length - 1; index >= 1; index -= 1) {
    const id = versions[index]?.id;
    const write = history.operations.find(
      (operation) => operation.key === key && operation.outcome === 'ok' && operation.value === id,
    );
    if (write === undefined) continue;
    // A merge that overlaps the write may legitimately see the older version.
    const merge = history.merges.findLast(({ seen, call }) => call > write.return && seen.get(key) === id);
    const older = versions[index - 1]?.id;
    if (merge !== undefined && older !== undefined) return { merge, key, older };
  }
  assert.fail('the run changed too little');
}
