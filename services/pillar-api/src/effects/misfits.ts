import { randomUUID } from 'node:crypto';
import { ColonnadeError, type Misfit, nameScope } from '@colonnade/contracts';
import type { SchemaDraft } from '@colonnade/estate-store';
import { type Facts, factsOf } from '@colonnade/merge';
import { showPath } from '@colonnade/value/outline';
import { keyOf } from '../minions/reach.ts';
import type { Case } from '../schemas/new-faults.ts';
import type { Schemas } from '../schemas/schemas.ts';
import type { Fault } from '../schemas/validator.ts';
import type { Outcome, Trial } from './compare.ts';
import { instanceOf } from './instance.ts';
import type { Minion } from './mutated.ts';
import { scopeOfSchema } from './read-schemas.ts';
import { stepsOf } from './rows.ts';
import type { Tally } from './tally.ts';

// Finds new schema violations in merged values. The comparison selects the values to validate.

export type SchemaRunner = Pick<Schemas, 'newFaultsOf'>;

export type Found = Pick<Misfit, 'name' | 'path' | 'reason' | 'scope'>;
type PendingCase = { trial: Trial; one: Case };

/** Each request to the schema thread gets one second regardless of its size, so batches must stay small. */
const BATCH_CHARS = 256 * 1024;
const MISSING: Fault = { path: '', message: 'is required, but missing' };

/** Collects the trials of several minions and runs them in batches. */
export function createJudge(runner: SchemaRunner | undefined, tally: Tally, pause: () => Promise<void>) {
  const caller = randomUUID();
  let verdicts = new WeakMap<Trial, readonly Found[]>();
  let waiting: { minion: Minion | undefined; outcomes: readonly Outcome[] }[] = [];

  /** @returns the case for the schema thread to validate, if any */
  function prepare(trial: Trial, facts: Facts | undefined): Case | undefined {
    const { schemas, values, hasMarkers } = trial;
    const [before, after] = values;
    // A new minion may get the missing keys from its own pillars.
    const isPartial = facts === undefined;
    const wasMissing = before === undefined && schemas[0]?.isRequired === true;
    const isMissing = after === undefined && schemas[1].isRequired && !isPartial && !wasMissing;
    verdicts.set(trial, isMissing ? [foundOf(trial, MISSING)] : []);
    if (after === undefined) return undefined;
    const held = schemas[0] && before && instanceOf(before, hasMarkers, facts);
    return { after: instanceOf(after, hasMarkers, facts), before: held, isPartial };
  }

  async function ask(batch: readonly PendingCase[]): Promise<void> {
    const [before, after] = (batch[0] as PendingCase).trial.schemas;
    const cases = {
      schema: after.document,
      former: (before ?? after).document,
      cases: batch.map(({ one }) => one),
    };
    const faults = await runner?.newFaultsOf(caller, cases).catch((thrown: unknown) => {
      throw withPlace(thrown, after);
    });
    for (const [i, { trial }] of batch.entries())
      verdicts.set(trial, faults?.[i]?.map((fault) => foundOf(trial, fault)) ?? []);
  }

  async function judgeWaiting(): Promise<void> {
    const batches = new Map<string, { asked: PendingCase[]; chars: number }>();
    for (const { minion, outcomes } of waiting) {
      for (const trial of outcomes.flatMap(({ trials }) => trials)) {
        const one = verdicts.has(trial)
          ? undefined
          : prepare(trial, minion && factsOf(minion.master, minion.id));
        if (one === undefined) continue;
        const key = `${trial.schemas[0] === undefined} ${trial.schemas[1].id}`;
        const batch = batches.get(key) ?? { asked: [], chars: 0 };
        batches.set(key, batch);
        batch.asked.push({ trial, one });
        batch.chars += one.after.json.length + (one.before?.json.length ?? 0);
        if (batch.chars < BATCH_CHARS) continue;
        batches.delete(key);
        await ask(batch.asked);
      }
      await pause();
    }
    for (const { asked } of batches.values()) await ask(asked);
  }

  /** Tallies a minion's violations. For other environments, it counts only the violations that `auto` doesn't have. */
  function count(minion: Minion | undefined, outcomes: readonly Outcome[]): void {
    const inAuto = new Set<string>();
    for (const { env, trials } of outcomes)
      for (const found of trials.flatMap((trial) => verdicts.get(trial) ?? [])) {
        const key = Object.values(found).join('\0');
        if (!inAuto.has(key))
          tally.addMisfit(minion === undefined ? 'new' : { minion: keyOf(minion) }, key, found, env);
        if (env === undefined) inAuto.add(key);
      }
  }

  /**
   * Counts the violations for the minions added since the last call.
   * @throws ColonnadeError as for `Schemas`
   */
  async function flush(): Promise<void> {
    await judgeWaiting();
    for (const { minion, outcomes } of waiting) count(minion, outcomes);
    waiting = [];
  }

  function add(minion: Minion | undefined, outcomes: readonly Outcome[]): void {
    if (outcomes.some(({ trials }) => trials.length > 0)) waiting.push({ minion, outcomes });
  }

  return {
    add,
    flush,
    /** Validates a new minion, then clears the cached results, because existing minions are validated more strictly. */
    async judgeNew(outcomes: readonly Outcome[]): Promise<void> {
      add(undefined, outcomes);
      await flush();
      verdicts = new WeakMap();
    },
  };
}

function foundOf({ schemas: [, schema], values: [, after] }: Trial, { path, message }: Fault): Found {
  const { name } = schema;
  const scope = nameScope(scopeOfSchema(schema));
  return { name, path: showPath(stepsOf(path, after?.value), name), reason: message, scope };
}

function withPlace(thrown: unknown, schema: SchemaDraft): unknown {
  if (!(thrown instanceof ColonnadeError) || thrown.code !== 'unprocessable') return thrown;
  const place = `the schema of ${showPath([], schema.name)} in ${nameScope(scopeOfSchema(schema))}`;
  const why = thrown.message.replace(/^schema: /u, '');
  return new ColonnadeError('unprocessable', `${place} cannot be checked: ${why}; simplify it`, {
    cause: thrown,
  });
}
