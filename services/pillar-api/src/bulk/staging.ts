import { randomUUID } from 'node:crypto';
import type { Changed } from '@colonnade/audit';
import { type Call, ColonnadeError, LIMITS } from '@colonnade/contracts';
import type { EstateStore, ImportChange } from '@colonnade/estate-store';
import { canonicalBytes, type Value } from '@colonnade/value';
import type { Principal } from '../auth/authenticate.ts';
import { noteChange } from '../estate/audit-changes.ts';
import { withTrace } from '../estate/outbox-trace.ts';
import { presentReason } from '../estate/reasons.ts';
import type { Kms } from '../kms/kms.ts';
import { createImportEvents } from './import-events.ts';
import type { Planned, Step } from './planned.ts';
import { auditedChange } from './report.ts';
import { sealPlanned } from './seal-batch.ts';

const MIB = 1024 * 1024;
/** Bytes of changes that are held before they are staged. */
const STAGE_BYTES = 2 * MIB;

type Parts = {
  store: Pick<EstateStore, 'stageImport' | 'applyImport' | 'dropImport'>;
  kms: Kms;
  newCall: () => Call;
};

/** Changes that nobody sees until they take effect in one transaction. */
export function createStaging({ store, kms, newCall }: Parts, principal: Principal) {
  const id = randomUUID();
  const events = createImportEvents(id);
  const audited: Changed[] = [];
  let changes = 0;
  /** For changes that have no event and no audit record of their own. */
  const addQuiet = async (some: readonly ImportChange[]) => {
    for (let at = 0; at < some.length; at += LIMITS.importStageRows)
      await store.stageImport(id, some.slice(at, at + LIMITS.importStageRows));
    changes += some.length;
  };
  return {
    addQuiet,
    /** Seals and stages one batch of `forEachBatch`. */
    async add(steps: readonly Step[]): Promise<void> {
      const some = steps.filter(({ planned }) => planned.change !== undefined);
      await sealPlanned(kms, principal, some, newCall);
      await addQuiet(some.map(({ planned }) => planned.change as ImportChange));
      for (const { planned } of some) events.add(planned);
      audited.push(...some.map(({ planned }) => auditedChange(planned)));
    },
    /** @returns the clock after the write; undefined: nothing was staged */
    async apply(): Promise<number | undefined> {
      if (changes === 0) return undefined;
      const batch = { changes, by: principal.sub, atMs: Date.now(), events: withTrace(events.drafts()) };
      const { clock } = await store.applyImport(id, { ...batch, reason: presentReason() });
      for (const change of audited) noteChange(change);
      return clock.tick;
    },
    /** What cannot be dropped now is swept later. */
    drop: (): Promise<void> => store.dropImport(id).catch(() => undefined),
  };
}

/** Cuts steps into batches for staging. @throws ColonnadeError `too_large` at the first step beyond `maxMib` */
export async function forEachBatch(
  steps: AsyncIterable<Step> | Iterable<Step>,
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
