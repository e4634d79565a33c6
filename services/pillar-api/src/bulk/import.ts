import { setImmediate } from 'node:timers/promises';
import {
  type BulkFormat,
  type Call,
  ColonnadeError,
  hasOutline,
  type ImportReport,
  MERGE_OPTIONS,
  zBulkRecord,
} from '@colonnade/contracts';
import type { EstateStore, ImportChange } from '@colonnade/estate-store';
import type { Principal } from '../auth/authenticate.ts';
import { viewOutcome } from '../effects/coverage.ts';
import { withFinalValue } from '../effects/mutated.ts';
import type { Estate } from '../estate/estate.ts';
import type { Actor, Fault, RecordChange } from '../estate/pipeline-types.ts';
import { readChanges } from '../estate/read-snapshot.ts';
import { recipesIn } from '../generated/slots.ts';
import type { Kms } from '../kms/kms.ts';
import { rulingOf } from '../minions/membership/ruling.ts';
import { withJoined } from '../minions/membership/settle.ts';
import { receivedSides } from '../pipeline/records.ts';
import type { Schemas } from '../schemas/schemas.ts';
import type { Subscriptions } from '../subscriptions/exchange.ts';
import type { Events } from '../telemetry.ts';
import { createMergeWarnings } from './merge-warnings.ts';
import { atLine, identityOf, planRecord } from './plan.ts';
import { createLookup, recordOf, type Step } from './planned.ts';
import { readAhead } from './read-ahead.ts';
import { createTruncationCheck, readRecordGroups } from './read-records.ts';
import { checkConfirmed, createReporting, type Reporting } from './report.ts';
import { createStaging, forEachBatch } from './staging.ts';
import { findTypeChanges, warningsOf } from './warnings.ts';

export type ImportAsk = {
  stream: AsyncIterable<Uint8Array>;
  format: BulkFormat;
  principal: Principal;
  actor: Actor;
  dryRun: boolean;
  replaceSecrets: boolean;
  confirm: string | undefined;
  showsEffects: boolean;
  /** Aborts the import, unless it is already committing. */
  signal: AbortSignal;
};

type Parts = {
  estate: Estate;
  kms: Kms;
  schemas: Pick<Schemas, 'check' | 'faultsOf' | 'newFaultsOf'>;
  subscriptions: Pick<Subscriptions, 'plan'>;
  newCall: () => Call;
  /** The store's transaction size limit in MiB, or undefined if it has none. */
  maxMib: number | undefined;
};

/**
 * Reads, compares, encrypts and stages the file in batches, then commits it all in one transaction. A dry run only
 * compares, and continues past rejected records.
 * @throws ColonnadeError for the first rejected record, with its line number; `precondition_failed` if another write
 * changed the same records; `too_large` at the first record beyond `maxMib`, even in a dry run
 */
export async function importEstate(
  { estate, kms, schemas, subscriptions, newCall, maxMib }: Parts,
  ask: ImportAsk,
): Promise<ImportReport> {
  const { store } = estate;
  const { principal, actor, dryRun, showsEffects, signal } = ask;
  const { clock: compared } = await readChanges(store);
  const reporting = createReporting(ask.replaceSecrets);
  const staging = createStaging({ estate, kms, newCall }, principal);
  // Pillars use the most memory, and only previews and schema checks need all of them. Schemas exist only if reviews
  // are enabled.
  const skipsSchemas = actor.way === 'emergency' && principal.access.whole.has('review:write');
  const keepsPillars = showsEffects || (!skipsSchemas && (await store.hasReviews()));
  const isKept = ({ kind, before, after }: RecordChange) =>
    keepsPillars || kind !== 'pillar' || recipesIn(before).length + recipesIn(after).length > 0;
  const mutations: ImportChange[] = [];
  const records: RecordChange[] = [];
  const mergeWarnings = createMergeWarnings(showsEffects);
  try {
    await forEachBatch(plan(estate, { schemas, subscriptions }, ask, reporting), maxMib, async (steps) => {
      for (const { line, planned } of steps) reporting.add(line, planned);
      for (const { line, planned } of steps) {
        if (planned.change === undefined) continue;
        const mutation = planned.seal === undefined ? planned.change : withFinalValue(planned.change, null);
        const record = withoutEarlierContent(recordOf({ change: mutation, stored: planned.stored }));
        if (!mayHaveEffects(record)) continue;
        if (dryRun) mergeWarnings.add(line, planned.key, mutation, record);
        if (!isKept(record)) continue;
        mutations.push(mutation);
        records.push(record);
      }
      reporting.warn(await findTypeChanges(kms, steps, newCall()));
      if (!dryRun) await staging.add(steps);
      // Yield so that a closed connection is noticed.
      await setImmediate();
      signal.throwIfAborted();
    });
    const compareOnly = () => reporting.report({ dry_run: true, clock: compared.tick });
    if (reporting.refused > 0) return compareOnly();
    const bulk = { records, audited: [] };
    const change = { door: 'import', actor, mutations, bulk, showsEffects, signal } as const;
    const outcome = await estate.preview(change);
    for (const fault of outcome.faults) if (fault.isRefused) refuseWhole(fault, dryRun, reporting);
    reporting.warn(await mergeWarnings.find(estate, change, outcome));
    if (dryRun)
      return {
        ...compareOnly(),
        ...(showsEffects && {
          effects: outcome.effects,
          outcome: viewOutcome(outcome.effects, { coverageOf: outcome.coverageOf }),
        }),
      };
    checkConfirmed(ask.confirm, reporting);
    return reporting.report({
      dry_run: false,
      clock: (await staging.submit(change, outcome)) ?? compared.tick,
    });
  } catch (thrown) {
    if (!dryRun) await staging.drop();
    throw thrown;
  }
}

/** Rejects the whole import. A schema violation can involve several records, so a dry run reports it at line 1. */
function refuseWhole({ detail, error: cause }: Fault, dryRun: boolean, reporting: Reporting): void {
  if (!dryRun) throw new ColonnadeError(cause.code, `${detail}; nothing was imported`, { cause });
  reporting.refuse(1, new ColonnadeError(cause.code, detail, { cause }));
}

/** Whether a record can change what a minion receives outside a task. */
function mayHaveEffects(record: RecordChange): boolean {
  if (record.kind === 'pillar') return receivedSides([record]).length > 0;
  return record.kind !== 'task' && record.kind !== 'template' && record.kind !== 'service';
}

/**
 * Drops the earlier content that no check of minions reads, which would double the memory that an import takes. Markers
 * and merge options stay, because they decide which names the change affects.
 */
function withoutEarlierContent(record: RecordChange): RecordChange {
  if (record.before === undefined) return record;
  if (record.kind === 'inventory') return { ...record, before: { ...record.before, facts: null } };
  if (record.kind !== 'pillar' || record.before.name === MERGE_OPTIONS || hasOutline(record.before.value))
    return record;
  return { ...record, before: { ...record.before, value: null } };
}

/** Plans each record in turn. A rejected record aborts a real import, while a dry run reports it and continues. */
async function* plan(
  { store, checkRecord }: Estate,
  checks: Pick<Parts, 'schemas' | 'subscriptions'>,
  { stream, format, principal, actor, dryRun, replaceSecrets }: ImportAsk,
  { refuse, warn }: Pick<Reporting, 'refuse' | 'warn'>,
): AsyncGenerator<Step> {
  const lookup = createLookup(store);
  const ruling = rulingOf(await store.listCollections());
  const seen = new Set<string>();
  const whole = createTruncationCheck();
  const settle = (line: number, thrown: unknown) => {
    if (!(thrown instanceof ColonnadeError) || thrown.retryable || thrown.code === 'internal') throw thrown;
    if (!dryRun) throw atLine(line, thrown);
    refuse(line, thrown);
  };
  let line = 1;
  async function* readAll() {
    for await (const group of readRecordGroups(stream, format, zBulkRecord)) {
      const records = group.flatMap((read) => ('record' in read ? [read.record] : []));
      const ahead = await readAhead(store, lookup, records, principal.sub);
      const asked = { door: 'import', actor, principal, findPillar: ahead.findPillar } as const;
      const check = async (record: RecordChange) =>
        warn((await checkRecord(asked, record)).map(({ detail }) => ({ line, detail, isOfSecret: false })));
      const planning = { principal, store: { ...store, ...ahead }, lookup, check, ...checks, replaceSecrets };
      for (const read of group) yield { read, planning };
    }
  }
  for await (const { read, planning } of readAll()) {
    ({ line } = read);
    try {
      const record = 'fault' in read ? read.fault : read.record;
      if (!(record instanceof ColonnadeError) && record.kind === 'estate') {
        whole.mark(record);
        continue;
      }
      whole.count();
      if (record instanceof ColonnadeError) throw record;
      if (record.kind === 'schema' && !(await store.hasReviews()))
        throw new ColonnadeError('conflict', 'a schema needs reviews; run "colonnade review enable" first');
      const planned = await planRecord(planning, record);
      const identity = identityOf(planned);
      if (seen.has(identity))
        throw new ColonnadeError('unprocessable', 'this record appears twice in the file');
      seen.add(identity);
      const { change } = planned;
      if (change?.kind === 'minion.put')
        change.byRule = withJoined(ruling, { ...change.record, facts: undefined }, change.byRule);
      if (change !== undefined) lookup.note(change);
      warn((planned.warnings ?? []).map((detail) => ({ line, detail, isOfSecret: false })));
      if ('record' in read) warn(warningsOf(line, record, read));
      yield { line, planned };
    } catch (thrown) {
      settle(line, thrown);
    }
  }
  try {
    whole.end();
  } catch (thrown) {
    settle(line, thrown);
  }
}

/** Treat an import as abandoned after this many milliseconds without a new record. */
const IDLE_MS = 10 * 60_000;

/**
 * Removes the staged rows of abandoned imports.
 * @throws ColonnadeError `unavailable`
 */
export async function sweepImports(
  store: Pick<EstateStore, 'sweepImports'>,
  events: Pick<Events, 'importsSwept'>,
): Promise<void> {
  const swept = await store.sweepImports(IDLE_MS);
  if (swept > 0) events.importsSwept({ swept });
}
