import {
  type BulkFormat,
  type CallContext,
  ColonnadeError,
  getLookupName,
  hasOutline,
  type ImportReport,
  isExportStopPillarName,
  MERGE_OPTIONS_PILLAR,
  zBulkRecord,
} from '@colonnade/contracts';
import type { EstateStore, ImportChange } from '@colonnade/estate-store';
import { getRuleSet } from '@colonnade/merge';
import { getDefinitionKind } from '@colonnade/policies';
import { yieldIfBusy } from '@colonnade/service-kit/scheduling';
import type { Principal } from '../auth/authenticate.ts';
import { viewPlanOutcome } from '../effects/coverage.ts';
import { getNewValue, withDeferredStepValue } from '../effects/simulate-mutations.ts';
import type { Estate } from '../estate/estate.ts';
import type { Actor, ChangeProblem, PillarRecordChange, RecordChange } from '../estate/pipeline-types.ts';
import { readClockAndChangedKeys } from '../estate/read-snapshot.ts';
import { listPerMinionRecipes } from '../generated-values/slots.ts';
import type { KmsClient } from '../kms/kms.ts';
import { computeImportedMemberships } from '../minions/membership/reconcile.ts';
import { listMinionFacingPillars } from '../pipeline/records.ts';
import { findSchemaMisfit } from '../policies/check-directives.ts';
import type { SchemaEngine } from '../schemas/schema-engine.ts';
import type { ExchangeGateway } from '../subscriptions/exchange.ts';
import type { Telemetry } from '../telemetry.ts';
import { withImpliedSecrecy } from './implied-secrecy.ts';
import { createMergeWarningCollector } from './merge-warnings.ts';
import { assertSecretsReadAsWritten } from './misread-secrets.ts';
import { getRecordIdentity, planRecord, withLineNumber } from './plan.ts';
import { createImportLookup, type PlannedRecordWithLine, toRecordChange } from './planned-record.ts';
import { prefetchRecords } from './prefetch.ts';
import { createTruncationCheck, readRecordGroups } from './read-records.ts';
import { assertDryRunDigestMatches, createImportReporter, type ImportReporter } from './report.ts';
import { createImportSecretGuess } from './secret-guess.ts';
import { createShelf } from './shelf.ts';
import { createImportStaging, forEachBatch } from './staging.ts';
import {
  findRecordWarnings,
  findRemovedTypeWarnings,
  findSecretTypeChanges,
  type ImportedService,
} from './warnings.ts';

export type EstateImportOptions = {
  stream: AsyncIterable<Uint8Array>;
  format: BulkFormat;
  principal: Principal;
  actor: Actor;
  dryRun: boolean;
  replaceSecrets: boolean;
  confirm: string | undefined;
  showsEffects: boolean;
  /** Called when the file turns out to be the export of a whole estate. */
  onWholeExport?: () => void;
  /** Called before each batch is stored, and refuses the import by throwing. */
  beforeWrite?: () => Promise<void>;
  /** Aborts the import, unless it is already committing. */
  signal: AbortSignal;
};

type CheckedChange = { mutation: ImportChange; record: RecordChange };

type Deps = {
  estate: Estate;
  kms: KmsClient;
  schemas: Pick<SchemaEngine, 'check' | 'findViolations' | 'findNewViolations'>;
  subscriptions: Pick<ExchangeGateway, 'plan'>;
  newCall: () => CallContext;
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
  { estate, kms, schemas, subscriptions, newCall, maxMib }: Deps,
  options: EstateImportOptions,
): Promise<ImportReport> {
  const { store } = estate;
  const { principal, actor, dryRun, showsEffects, signal } = options;
  const { clock: comparedClock } = await readClockAndChangedKeys(store);
  const reporter = createImportReporter(options.replaceSecrets);
  const staging = createImportStaging({ estate, kms, newCall }, principal);
  // Pillars use the most memory, and only previews and reviews need all of them.
  const skipsSchemas = actor.way === 'emergency' && principal.access.estateWide.has('review:write');
  const keepsPillars = showsEffects || (!skipsSchemas && (await usesReviews(store)));
  const isKept = ({ kind, before, after }: RecordChange) =>
    keepsPillars ||
    kind !== 'pillar' ||
    getLookupName(after?.name ?? '') !== undefined ||
    isExportStopPillarName(after?.name ?? '') ||
    listPerMinionRecipes(before).length + listPerMinionRecipes(after).length > 0;
  const mutations: ImportChange[] = [];
  const records: RecordChange[] = [];
  const keep = ({ mutation, record }: CheckedChange) => {
    mutations.push(mutation);
    records.push(record);
  };
  // The estate's first schema may still come: later in the file, or from another writer.
  const shelf = createShelf<CheckedChange>();
  const mergeWarnings = createMergeWarningCollector(showsEffects);
  const services: ImportedService[] = [];
  const definitions = new Map<number, PillarRecordChange>();
  let isExport = false;
  let hasInventories = false;
  const onWholeExport = () => {
    isExport = true;
    options.onWholeExport?.();
  };
  try {
    await forEachBatch(
      planRecords(estate, { schemas, subscriptions }, { ...options, onWholeExport }, reporter),
      maxMib,
      async (steps) => {
        for (const { line, planned } of steps) reporter.add(line, planned);
        const unneeded: CheckedChange[] = [];
        for (const { line, planned } of steps) {
          hasInventories ||= planned.kind === 'inventory';
          if (planned.change === undefined) continue;
          if (planned.seal) actor.submittedSecrets?.add(planned.seal, { whole: getNewValue(planned.change) });
          if (planned.fields)
            actor.submittedSecrets?.add(planned.fields.context, { fields: planned.fields.plan.set });
          if (planned.change.kind === 'service.put') services.push({ line, record: planned.change.record });
          const mutation =
            planned.seal === undefined ? planned.change : withDeferredStepValue(planned.change, null);
          const fullRecord = toRecordChange({ change: mutation, stored: planned.stored });
          if (fullRecord.kind === 'pillar' && getDefinitionKind(fullRecord.after?.name ?? '') !== undefined)
            definitions.set(line, fullRecord);
          const record = withoutEarlierContent(fullRecord);
          if (!canHaveEffects(record)) continue;
          if (dryRun) mergeWarnings.add(line, planned.key, mutation, record);
          if (isKept(record)) keep({ mutation, record });
          else if (!skipsSchemas) unneeded.push({ mutation, record });
        }
        shelf.add(unneeded);
        reporter.warn(await findSecretTypeChanges(kms, steps, newCall()));
        if (!dryRun) {
          await options.beforeWrite?.();
          await staging.add(steps);
        }
        await yieldIfBusy();
        signal.throwIfAborted();
      },
    );
    // An export must remain importable, even if its directives didn't fit.
    if (!isExport)
      await checkNewSchemas({ store, schemas, caller: principal.rateKey }, definitions, dryRun, reporter);
    const buildDryRunReport = () => reporter.report({ dry_run: true, clock: comparedClock.tick });
    if (reporter.refusedCount > 0) return buildDryRunReport();
    reporter.warn(await findRemovedTypeWarnings(store, services));
    if (records.some(({ kind }) => kind === 'schema') || (await usesReviews(store)))
      for (const shelved of shelf.takeAll()) keep(shelved);
    const bulk = { records, audited: [], isExport, hasInventories };
    const change = { door: 'import', actor, mutations, bulk, showsEffects, signal } as const;
    const outcome = await estate.preview(change);
    for (const problem of outcome.faults) if (problem.isRefused) rejectImport(problem, dryRun, reporter);
    reporter.warn(await mergeWarnings.find(estate, change, outcome));
    if (dryRun)
      return {
        ...buildDryRunReport(),
        ...(showsEffects && {
          effects: outcome.effects,
          outcome: viewPlanOutcome(outcome.effects, { getCoverage: outcome.getCoverage }),
        }),
      };
    assertDryRunDigestMatches(options.confirm, reporter);
    return reporter.report({
      dry_run: false,
      clock: (await staging.submit(change, outcome)) ?? comparedClock.tick,
    });
  } catch (error) {
    if (!dryRun) await staging.drop();
    throw error;
  }
}

/** @param definitions the file's changes to techniques, directives and rules, by line */
async function checkNewSchemas(
  deps: Omit<Parameters<typeof findSchemaMisfit>[0], 'namesDirectives'>,
  definitions: ReadonlyMap<number, PillarRecordChange>,
  dryRun: boolean,
  reporter: ImportReporter,
): Promise<void> {
  const changes = [...definitions.values()];
  for (const [line, change] of definitions) {
    // Importing takes a role for the whole estate.
    const error = await findSchemaMisfit({ ...deps, namesDirectives: true }, change, changes);
    if (error === undefined) continue;
    if (!dryRun) throw withLineNumber(line, error);
    reporter.refuse(line, error);
  }
}

async function usesReviews(store: Estate['store']): Promise<boolean> {
  const found = await Promise.all([store.hasSchemas(), store.listProtections(), store.listRepositories()]);
  const [hasSchemas, protections, repositories] = found;
  return hasSchemas || protections.length + repositories.length > 0;
}

/** Rejects the whole import. A schema violation can involve several records, so a dry run reports it at line 1. */
function rejectImport(
  { detail, error: cause }: ChangeProblem,
  dryRun: boolean,
  reporter: ImportReporter,
): void {
  const isForcible = cause.reason === 'breaks_lookups';
  if (!dryRun)
    throw isForcible ? cause : new ColonnadeError(cause.code, `${detail}; nothing was imported`, { cause });
  const message = isForcible ? `${detail}. To allow that, use --force` : detail;
  reporter.refuse(1, new ColonnadeError(cause.code, message, { cause }));
}

/** Whether a record can change what a minion receives outside a task. */
function canHaveEffects(record: RecordChange): boolean {
  if (record.kind === 'pillar') return listMinionFacingPillars([record]).length > 0;
  return record.kind !== 'task' && record.kind !== 'template' && record.kind !== 'service';
}

/**
 * Drops the earlier content that no check of minions reads, which would double the memory that an import takes. Markers
 * and merge options stay, because they decide which names the change affects.
 */
function withoutEarlierContent(record: RecordChange): RecordChange {
  if (record.before === undefined) return record;
  if (record.kind === 'inventory') return { ...record, before: { ...record.before, facts: null } };
  if (
    record.kind !== 'pillar' ||
    record.before.name === MERGE_OPTIONS_PILLAR ||
    hasOutline(record.before.value)
  )
    return record;
  return { ...record, before: { ...record.before, value: null } };
}

/** Plans each record in turn. A rejected record aborts a real import, while a dry run reports it and continues. */
async function* planRecords(
  { store, checkRecord }: Estate,
  checks: Pick<Deps, 'schemas' | 'subscriptions'>,
  { stream, format, principal, actor, dryRun, replaceSecrets, onWholeExport }: EstateImportOptions,
  { refuse, warn, withholdDiff }: Pick<ImportReporter, 'refuse' | 'warn' | 'withholdDiff'>,
): AsyncGenerator<PlannedRecordWithLine> {
  const lookup = createImportLookup(store);
  const rules = getRuleSet(await store.listCollections());
  const seen = new Set<string>();
  const truncationCheck = createTruncationCheck();
  const handleError = (line: number, error: unknown) => {
    if (!(error instanceof ColonnadeError) || error.retryable || error.code === 'internal') throw error;
    if (!dryRun) throw withLineNumber(line, error);
    refuse(line, error);
  };
  let line = 1;
  // An export needs its own timing, so the guess runs here instead of among the record's checks.
  const guess = actor.notSecret && createImportSecretGuess(actor.notSecret);
  const recordActor = { ...actor, notSecret: undefined };
  async function* readAll() {
    for await (const group of readRecordGroups(stream, format, zBulkRecord)) {
      const records = group.flatMap((entry) => ('record' in entry ? [entry.record] : []));
      const prefetched = await prefetchRecords(store, lookup, records, principal.sub);
      const check = async (record: RecordChange) => {
        const context = {
          door: 'import',
          actor: recordActor,
          principal,
          findPillar: prefetched.findPillar,
        } as const;
        warn(
          (await checkRecord(context, record)).map(({ detail }) => ({ line, detail, isAboutSecret: false })),
        );
        if (record.kind === 'pillar') guess?.check(line, record);
      };
      const planning = {
        principal,
        store: { ...store, ...prefetched },
        lookup,
        check,
        ...checks,
        replaceSecrets,
      };
      for (const entry of group) yield { entry, planning };
    }
  }
  for await (const { entry, planning } of readAll()) {
    ({ line } = entry);
    if ('record' in entry && entry.record.kind === 'estate' && guess !== undefined)
      for (const refusal of guess.mark(entry.record, (await readClockAndChangedKeys(store)).clock)) {
        withholdDiff(refusal.line);
        handleError(refusal.line, refusal.error);
      }
    try {
      const record = 'fault' in entry ? entry.fault : entry.record;
      if (!(record instanceof ColonnadeError) && record.kind === 'estate') {
        truncationCheck.mark(record);
        onWholeExport?.();
        continue;
      }
      truncationCheck.count();
      if (record instanceof ColonnadeError) throw record;
      guess?.read(record);
      if ('record' in entry) assertSecretsReadAsWritten(record, entry);
      const planned = await planRecord(
        planning,
        record.kind === 'pillar' ? await withImpliedSecrecy(planning, record) : record,
      );
      const identity = getRecordIdentity(planned);
      if (seen.has(identity))
        throw new ColonnadeError('unprocessable', 'this record appears twice in the file');
      seen.add(identity);
      const { change } = planned;
      if (change?.kind === 'minion.put')
        change.byRule = computeImportedMemberships(
          rules,
          { ...change.record, facts: undefined },
          change.byRule,
        );
      if (change !== undefined) lookup.recordChange(change);
      warn((planned.warnings ?? []).map((detail) => ({ line, detail, isAboutSecret: false })));
      if ('record' in entry) warn(findRecordWarnings(line, record, entry));
      yield { line, planned };
    } catch (error) {
      handleError(line, error);
    }
  }
  try {
    truncationCheck.end();
  } catch (error) {
    handleError(line, error);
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
  telemetry: Pick<Telemetry, 'importsSwept'>,
): Promise<void> {
  const swept = await store.sweepImports(IDLE_MS);
  if (swept > 0) telemetry.importsSwept({ swept });
}
