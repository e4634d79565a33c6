import type { ChangedObject } from '@colonnade/audit';
import { type CallContext, ColonnadeError, LIMITS } from '@colonnade/contracts';
import type { ImportChange } from '@colonnade/estate-store';
import { toCanonicalBytes, type Value } from '@colonnade/value';
import type { Principal } from '../auth/authenticate.ts';
import { toAuditChange } from '../estate/audit-changes.ts';
import type { Estate } from '../estate/estate.ts';
import type {
  ChangeEvaluation,
  ChangeRequest,
  ProposableWrite,
  RecordChange,
} from '../estate/pipeline-types.ts';
import type { KmsClient } from '../kms/kms.ts';
import { createImportEventCollector } from './import-events.ts';
import { type PlannedRecord, type PlannedRecordWithLine, toRecordChange } from './planned-record.ts';
import { createProposalCollector } from './proposal-collector.ts';
import { sealPlannedRecords } from './seal-batch.ts';

const MIB = 1024 * 1024;
/** Stage the buffered changes once they reach this many bytes. */
const STAGE_BYTES = 2 * MIB;

type Deps = { estate: Estate; kms: KmsClient; newCall: () => CallContext };

/** Stages planned records, with their events and audit records. */
export function createImportStaging({ estate, kms, newCall }: Deps, principal: Principal) {
  const stage = estate.openStage();
  const events = createImportEventCollector(stage.id);
  const audited: ChangedObject[] = [];
  const collector = createProposalCollector(stage.id);
  return {
    drop: stage.drop,
    /** Stages changes that have no event or audit record of their own. */
    async addUnaudited(changes: readonly ImportChange[]): Promise<void> {
      await stage.add(changes);
      collector.addUnaudited(changes);
    },
    /** Encrypts and stages one batch from `forEachBatch`. */
    async add(steps: readonly PlannedRecordWithLine[]): Promise<void> {
      const changedSteps = steps.filter(({ planned }) => planned.change !== undefined);
      await sealPlannedRecords(kms, principal, changedSteps, newCall);
      const changed = changedSteps.map(({ planned }) => ({ planned, record: toRecordChange(planned) }));
      await stage.add(changed.map(({ planned }) => planned.change as ImportChange));
      for (const { planned, record } of changed) {
        const entry = toAuditedChange(record);
        events.add(record, planned.event);
        collector.add(planned, record, entry, estimateBytes(planned));
        audited.push(entry);
      }
    },
    /**
     * @returns the clock after the write, or undefined if nothing was staged
     * @throws the same errors as `Estate.submit`
     */
    async submit(
      change: ChangeRequest,
      previewed: ChangeEvaluation,
      files?: Pick<ProposableWrite, 'repository' | 'commit' | 'planned' | 'fileSecrets' | 'renames' | 'kept'>,
    ): Promise<number | undefined> {
      if (stage.count() === 0) return undefined;
      for (const record of previewed.ruled.records) audited.push(toAuditedChange(record));
      const bulk = {
        ...change.bulk,
        stage,
        audited,
        offer: () => ({ ...collector.read(change.door, previewed.isForced), ...files }),
      };
      return (await estate.submit({ ...change, events: events.buildDrafts(), bulk, previewed })).clock.tick;
    },
  };
}

/** An apply has always audited a restore as an update. */
function toAuditedChange(record: RecordChange): ChangedObject {
  const isRestored = record.kind === 'pillar' && record.isRestored;
  // Clone the strings, because a substring would keep the whole record and its value in memory.
  return structuredClone({
    ...(toAuditChange(record) as ChangedObject),
    ...(isRestored && { verb: 'update' }),
  });
}

/**
 * Splits steps into batches for staging.
 * @throws ColonnadeError `too_large` at the first step beyond `maxMib`
 */
export async function forEachBatch(
  steps: AsyncIterable<PlannedRecordWithLine> | Iterable<PlannedRecordWithLine>,
  maxMib: number | undefined,
  onBatch: (steps: PlannedRecordWithLine[]) => Promise<void>,
): Promise<void> {
  let batch: PlannedRecordWithLine[] = [];
  let bytes = 0;
  let total = 0;
  for await (const step of steps) {
    const size = estimateBytes(step.planned);
    total += size;
    if (maxMib !== undefined && total > maxMib * MIB) throw createTooLargeError(step.line, maxMib);
    batch.push(step);
    bytes += size;
    if (batch.length < LIMITS.importStageRows && bytes < STAGE_BYTES) continue;
    await onBatch(batch);
    batch = [];
    bytes = 0;
  }
  if (batch.length > 0) await onBatch(batch);
}

/** Estimates how many bytes a record adds to the transaction. */
function estimateBytes(planned: PlannedRecord): number {
  if (planned.change === undefined) return 0;
  return LIMITS.importChangeBytes + toCanonicalBytes(getLargeContent(toRecordChange(planned))).length;
}

/** The part of a record that can be large. */
function getLargeContent({ kind, after }: RecordChange): Value {
  if (after === undefined) return null;
  if (kind === 'schema') return after.document;
  return kind === 'inventory' ? after.facts : kind === 'pillar' ? after.value : null;
}

function createTooLargeError(line: number, maxMib: number): ColonnadeError {
  const reason = `the import is too large for one MongoDB transaction: its changes exceed ${maxMib} MiB at line ${line}`;
  const fix = "split the file before that line, or raise MongoDB's cache and MONGODB_IMPORT_MAX_MIB";
  return new ColonnadeError('too_large', `${reason}. Nothing was imported: ${fix}`);
}
