import { randomUUID } from 'node:crypto';
import type { Changed } from '@colonnade/audit';
import { type Call, ColonnadeError, LIMITS } from '@colonnade/contracts';
import type {
  Clearance,
  Clock,
  EstateStore,
  ImportChange,
  Mutation,
  OutboxDraft,
} from '@colonnade/estate-store';
import { canonicalBytes, type Value } from '@colonnade/value';
import type { Principal } from '../auth/authenticate.ts';
import { noteChange } from '../estate/audit-changes.ts';
import type { Gate, Offered } from '../estate/gate.ts';
import { withTrace } from '../estate/outbox-trace.ts';
import { presentReason } from '../estate/reasons.ts';
import type { Kms } from '../kms/kms.ts';
import { createImportEvents } from './import-events.ts';
import { createOffer } from './offer.ts';
import type { Planned, Step } from './planned.ts';
import { auditedChange } from './report.ts';
import { sealPlanned } from './seal-batch.ts';

const MIB = 1024 * 1024;
/** Bytes of changes that are held before they are staged. */
const STAGE_BYTES = 2 * MIB;

type Store = Pick<EstateStore, 'stageImport' | 'applyImport' | 'dropImport'>;
type Parts = { store: Store; gate: Gate; kms: Kms; newCall: () => Call };

/** Changes that nobody sees until they take effect in one transaction. */
export function openStage(store: Store, id: string = randomUUID()) {
  let changes = 0;
  const add = async (some: readonly Mutation[]) => {
    for (let at = 0; at < some.length; at += LIMITS.importStageRows)
      await store.stageImport(id, some.slice(at, at + LIMITS.importStageRows) as ImportChange[]);
    changes += some.length;
  };
  return {
    add,
    isEmpty: () => changes === 0,
    /** The changes stay staged if it fails. */
    async commit(by: string, events: readonly OutboxDraft[], clearance: Clearance): Promise<Clock> {
      const batch = { changes, by, atMs: Date.now(), events: withTrace(events), reason: presentReason() };
      return (await store.applyImport(id, { ...batch, clearance })).clock;
    },
    /** What cannot be dropped now is swept later. */
    drop: (): Promise<void> => store.dropImport(id).catch(() => undefined),
  };
}

/** Stages planned records, with their events and audit records. */
export function createStaging({ store, gate, kms, newCall }: Parts, principal: Principal) {
  const id = randomUUID();
  const stage = openStage(store, id);
  const events = createImportEvents(id);
  const audited: Changed[] = [];
  const offer = createOffer(id);
  return {
    drop: stage.drop,
    /** For changes that have no event and no audit record of their own. */
    async addQuiet(some: readonly ImportChange[]): Promise<void> {
      await stage.add(some);
      offer.addQuiet(some);
    },
    /** Seals and stages one batch of `forEachBatch`. */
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
    /** @returns the clock after the write; undefined: nothing was staged @throws as `Gate` */
    async apply(files?: Pick<Offered, 'repository' | 'commit' | 'planned'>): Promise<number | undefined> {
      if (stage.isEmpty()) return undefined;
      const { tick } = await gate({
        // An import may break references, and an apply may not.
        offer: () => ({ ...offer.read({ isForced: files === undefined }), ...files }),
        async commit(clearance, also = { mutations: [], events: [] }) {
          await stage.add(also.mutations);
          return await stage.commit(principal.sub, [...events.drafts(), ...also.events], clearance);
        },
      });
      for (const change of audited) noteChange(change);
      return tick;
    },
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
  if (change.kind === 'schema.put') return change.record.document;
  return change.kind === 'inventory.put' ? change.record.facts : null;
}

function tooLarge(line: number, maxMib: number): ColonnadeError {
  const why = `the import is too large for one transaction of MongoDB: its changes pass ${maxMib} MiB in line ${line}`;
  const fix = "split the file before that line, or raise MongoDB's cache and MONGODB_IMPORT_MAX_MIB";
  return new ColonnadeError('too_large', `${why}. Nothing was imported: ${fix}`);
}
