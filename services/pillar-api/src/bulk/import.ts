import { randomUUID } from 'node:crypto';
import { setImmediate } from 'node:timers/promises';
import type { Changed } from '@colonnade/audit';
import { type BulkFormat, type Call, ColonnadeError, type ImportReport, LIMITS } from '@colonnade/contracts';
import type { EstateStore, ImportChange } from '@colonnade/estate-store';
import { canonicalBytes, type Value } from '@colonnade/value';
import type { Principal } from '../auth/authenticate.ts';
import { noteChange } from '../estate/audit-changes.ts';
import { withTrace } from '../estate/outbox-trace.ts';
import { presentReason } from '../estate/reasons.ts';
import type { Kms } from '../kms/kms.ts';
import type { Schemas } from '../schemas/schemas.ts';
import type { Subscriptions } from '../subscriptions/exchange.ts';
import type { Events } from '../telemetry.ts';
import { createImportEvents } from './import-events.ts';
import { atLine, identityOf, planRecord } from './plan.ts';
import { createLookup, type Planned, type Step } from './planned.ts';
import { createWholeness, readRecords } from './read-records.ts';
import { auditedChange, checkConfirmed, createReporting, type Reporting } from './report.ts';
import { sealPlanned } from './seal-batch.ts';
import { findTypeChanges, warningsOf } from './warnings.ts';

const MIB = 1024 * 1024;
/** Bytes of changes that are held before they are staged. */
const STAGE_BYTES = 2 * MIB;

export type ImportAsk = {
  stream: AsyncIterable<Uint8Array>;
  format: BulkFormat;
  principal: Principal;
  dryRun: boolean;
  replaceSecrets: boolean;
  confirm: string | undefined;
  /** For a dry run: gets each change. A secret that is not sealed yet has lost its value. */
  onChange?: ((change: ImportChange) => void) | undefined;
  /** Stops the import, unless it is taking effect already. */
  signal: AbortSignal;
};

type Parts = {
  store: EstateStorePart;
  kms: Kms;
  schemas: Pick<Schemas, 'check' | 'faultsOf'>;
  subscriptions: Pick<Subscriptions, 'plan'>;
  newCall: () => Call;
  /** What one transaction of the store takes, MiB. Undefined: any size. */
  maxMib: number | undefined;
};
type EstateStorePart = Pick<
  EstateStore,
  | ('findPillar' | 'getMaster' | 'getMinion' | 'getCollection' | 'getTask' | 'getTemplate')
  | ('getInventory' | 'getService' | 'snapshot')
  | ('stageImport' | 'applyImport' | 'dropImport')
>;
const NOTHING = { since: undefined, scopes: [], collections: false, masters: [], minions: [] };

/**
 * Reads, compares, seals and stages the file piece by piece, and switches to it in one transaction: all of it, or
 * nothing. A dry run only compares, and goes on after what is refused.
 * @throws ColonnadeError for the first record that is refused, naming its line; `precondition_failed` when somebody else
 *   wrote what the file changes; `too_large` at the first record beyond `maxMib`, in a dry run too
 */
export async function importEstate(
  { store, kms, schemas, subscriptions, newCall, maxMib }: Parts,
  ask: ImportAsk,
): Promise<ImportReport> {
  const { principal, dryRun } = ask;
  const { clock: compared } = await store.snapshot(NOTHING);
  const id = randomUUID();
  const reporting = createReporting(ask.replaceSecrets);
  const events = createImportEvents(id);
  let changes = 0;
  const audited: Changed[] = [];
  const stage = async (steps: readonly Step[]) => {
    const some = steps.filter(({ planned }) => planned.change !== undefined);
    if (some.length === 0 || dryRun) return;
    await sealPlanned(kms, principal, some, newCall);
    const staged = some.map(({ planned }) => planned.change as ImportChange);
    await store.stageImport(id, staged);
    for (const { planned } of some) events.add(planned);
    changes += staged.length;
    audited.push(...some.map(({ planned }) => auditedChange(planned)));
  };
  try {
    await forEachBatch(plan(store, { schemas, subscriptions }, ask, reporting), maxMib, async (steps) => {
      for (const { line, planned } of steps) reporting.add(line, planned);
      for (const { planned } of steps)
        if (planned.change) ask.onChange?.(withoutPlaintext(planned.change, planned));
      reporting.warn(await findTypeChanges(kms, steps, newCall()));
      await stage(steps);
      // Yields, so that a closed connection is noticed.
      await setImmediate();
      ask.signal.throwIfAborted();
    });
    if (dryRun) return reporting.report({ dry_run: true, clock: compared.tick });
    checkConfirmed(ask.confirm, reporting);
    if (changes === 0) return reporting.report({ dry_run: false, clock: compared.tick });
    const batch = { changes, by: principal.sub, atMs: Date.now(), events: withTrace(events.drafts()) };
    const { clock } = await store.applyImport(id, { ...batch, reason: presentReason() });
    for (const change of audited) noteChange(change);
    return reporting.report({ dry_run: false, clock: clock.tick });
  } catch (thrown) {
    // What cannot be dropped now is swept later.
    if (!dryRun) await store.dropImport(id).catch(() => undefined);
    throw thrown;
  }
}

function withoutPlaintext(change: ImportChange, { seal }: Planned): ImportChange {
  if (seal === undefined) return change;
  if (change.kind === 'pillar.create') return { ...change, record: { ...change.record, value: null } };
  return change.kind === 'pillar.update' ? { ...change, value: null } : change;
}

/** Plans record after record. What is refused ends a real import; a dry run tells of it and goes on. */
async function* plan(
  store: EstateStorePart,
  checks: Pick<Parts, 'schemas' | 'subscriptions'>,
  { stream, format, principal, dryRun, replaceSecrets }: ImportAsk,
  { refuse, warn }: Pick<Reporting, 'refuse' | 'warn'>,
): AsyncGenerator<Step> {
  const lookup = createLookup(store);
  const seen = new Set<string>();
  const whole = createWholeness();
  const settle = (line: number, thrown: unknown) => {
    if (!(thrown instanceof ColonnadeError) || thrown.retryable || thrown.code === 'internal') throw thrown;
    if (!dryRun) throw atLine(line, thrown);
    refuse(line, thrown);
  };
  let line = 1;
  for await (const read of readRecords(stream, format)) {
    ({ line } = read);
    try {
      const record = 'fault' in read ? read.fault : read.record;
      if (!(record instanceof ColonnadeError) && record.kind === 'estate') {
        whole.mark(record);
        continue;
      }
      whole.count();
      if (record instanceof ColonnadeError) throw record;
      const planned = await planRecord({ principal, store, lookup, ...checks, replaceSecrets }, record);
      const identity = identityOf(planned);
      if (seen.has(identity)) throw new ColonnadeError('unprocessable', 'this record is in the file twice');
      seen.add(identity);
      if (planned.change !== undefined) lookup.note(planned.change);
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

async function forEachBatch(
  steps: AsyncIterable<Step>,
  maxMib: number | undefined,
  take: (steps: Step[]) => Promise<void>,
): Promise<void> {
  let batch: Step[] = [];
  let bytes = 0;
  let total = 0;
  for await (const step of steps) {
    const size = sizeOf(step.planned);
    total += size;
    if (maxMib !== undefined && total > maxMib * MIB) throw tooLarge(step.line, maxMib);
    batch.push(step);
    bytes += size;
    if (batch.length < LIMITS.importStageRows && bytes < STAGE_BYTES) continue;
    await take(batch);
    batch = [];
    bytes = 0;
  }
  if (batch.length > 0) await take(batch);
}

/** Bytes that a record adds to the transaction. */
function sizeOf({ change }: Planned): number {
  if (change === undefined) return 0;
  return LIMITS.importChangeBytes + canonicalBytes(contentOf(change)).length;
}

/** The part of a change that can be large. */
function contentOf(change: ImportChange): Value {
  if (change.kind === 'pillar.create') return change.record.value;
  if (change.kind === 'pillar.update') return change.value;
  return change.kind === 'inventory.put' ? change.record.facts : null;
}

function tooLarge(line: number, maxMib: number): ColonnadeError {
  const why = `the import is too large for one transaction of MongoDB: its changes pass ${maxMib} MiB in line ${line}`;
  const fix = "split the file before that line, or raise MongoDB's cache and MONGODB_IMPORT_MAX_MIB";
  return new ColonnadeError('too_large', `${why}. Nothing was imported: ${fix}`);
}

/** An import that got no new record for this many milliseconds has lost its process. */
const IDLE_MS = 10 * 60_000;

/** Removes the staged rows of imports whose process has ended. @throws ColonnadeError `unavailable` */
export async function sweepImports(
  store: Pick<EstateStore, 'sweepImports'>,
  events: Pick<Events, 'importsSwept'>,
): Promise<void> {
  const swept = await store.sweepImports(IDLE_MS);
  if (swept > 0) events.importsSwept({ swept });
}
