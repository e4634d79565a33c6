import type { Changed } from '@colonnade/audit';
import { type Call, ColonnadeError, LIMITS } from '@colonnade/contracts';
import type { ImportChange } from '@colonnade/estate-store';
import { canonicalBytes, type Value } from '@colonnade/value';
import type { Principal } from '../auth/authenticate.ts';
import { newValueOf } from '../effects/mutated.ts';
import type { Estate } from '../estate/estate.ts';
import type { Change, Offered, Outcome } from '../estate/pipeline-types.ts';
import type { Kms } from '../kms/kms.ts';
import { keyOf } from '../minions/reach.ts';
import { createImportEvents } from './import-events.ts';
import { createOffer } from './offer.ts';
import type { Planned, Step } from './planned.ts';
import { auditedChange } from './report.ts';
import { sealPlanned } from './seal-batch.ts';

const MIB = 1024 * 1024;
/** Stage the buffered changes once they reach this many bytes. */
const STAGE_BYTES = 2 * MIB;

type Parts = { estate: Estate; kms: Kms; newCall: () => Call };

/** Stages planned records, with their events and audit records. */
export function createStaging({ estate, kms, newCall }: Parts, principal: Principal) {
  const stage = estate.openStage();
  const events = createImportEvents(stage.id);
  const audited: Changed[] = [];
  const offer = createOffer(stage.id);
  return {
    drop: stage.drop,
    /** Stages changes that have no event or audit record of their own. */
    async addQuiet(some: readonly ImportChange[]): Promise<void> {
      await stage.add(some);
      offer.addQuiet(some);
    },
    /** Encrypts and stages one batch from `forEachBatch`. */
    async add(steps: readonly Step[]): Promise<void> {
      const some = steps.filter(({ planned }) => planned.change !== undefined);
      await sealPlanned(kms, principal, some, newCall);
      await stage.add(some.map(({ planned }) => planned.change as ImportChange));
      for (const { planned } of some) {
        events.add(planned);
        offer.add(planned, sizeOf(planned));
        audited.push(auditedChange(planned));
      }
    },
    /**
     * @returns the clock after the write, or undefined if nothing was staged
     * @throws the same errors as `Estate.submit`
     */
    async submit(
      change: Change,
      previewed: Outcome,
      files?: Pick<Offered, 'repository' | 'commit' | 'planned' | 'fileSecrets' | 'renames'>,
    ): Promise<number | undefined> {
      if (stage.count() === 0) return undefined;
      for (const one of previewed.ruled.mutations)
        if (one.kind === 'minion.ruled')
          audited.push(auditedChange({ kind: 'minion', key: keyOf(one), change: one }));
      const bulk = { stage, audited, offer: () => ({ ...offer.read(change.door), ...files }) };
      return (await estate.submit({ ...change, events: events.drafts(), bulk, previewed })).clock.tick;
    },
  };
}

/**
 * Splits steps into batches for staging.
 * @throws ColonnadeError `too_large` at the first step beyond `maxMib`
 */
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

/** Estimates how many bytes a record adds to the transaction. */
function sizeOf({ change }: Planned): number {
  if (change === undefined) return 0;
  return LIMITS.importChangeBytes + canonicalBytes(contentOf(change)).length;
}

/** The part of a change that can be large. */
function contentOf(change: ImportChange): Value {
  if (change.kind === 'schema.put') return change.record.document;
  return change.kind === 'inventory.put' ? change.record.facts : newValueOf(change);
}

function tooLarge(line: number, maxMib: number): ColonnadeError {
  const why = `the import is too large for one MongoDB transaction: its changes exceed ${maxMib} MiB at line ${line}`;
  const fix = "split the file before that line, or raise MongoDB's cache and MONGODB_IMPORT_MAX_MIB";
  return new ColonnadeError('too_large', `${why}. Nothing was imported: ${fix}`);
}
