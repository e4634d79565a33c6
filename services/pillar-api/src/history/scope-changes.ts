import {
  type CallContext,
  ColonnadeError,
  formatQuantity,
  isWholeSecret,
  LIMITS,
  type zScopeRestore,
} from '@colonnade/contracts';
import type { Clock, EstateStore, PillarVersion } from '@colonnade/estate-store';
import { toCanonicalBytes, valuesEqualWithKeyOrder } from '@colonnade/value';
import type { z } from 'zod';
import { decodeCursor, encodeCursor } from '../http/pagination.ts';
import type { KmsClient } from '../kms/kms.ts';
import { findUndecryptable } from '../kms/kms-check.ts';
import {
  formatPartStart,
  parsePartStart,
  planRestorePart,
  type RestorePartPlan,
  type RestorePartStart,
  resolveRestoreTick,
} from './restore-parts.ts';
import { planScopeRestore, type ScopeRestoreConflict, type ScopeRestorePlan } from './scope-plan.ts';

/** `current` is the latest version, which for a deleted pillar is the deletion. */
export type ScopeRestoreChange = { past: PillarVersion; current: PillarVersion };

export type ScopeRestoreChanges = {
  create: readonly ScopeRestoreChange[];
  update: readonly ScopeRestoreChange[];
  remove: readonly PillarVersion[];
  unchanged: number;
  conflicts: readonly ScopeRestoreConflict[];
};

type Store = Pick<EstateStore, 'readScopePage' | 'findScopeChange' | 'getVersion' | 'findPillar'>;
type Deps = { store: Store; kms: Pick<KmsClient, 'check'>; call: CallContext };

/** One part of the changes that restore a scope. */
export type RestorePart = {
  clock: Clock;
  at: number;
  /** The clock of the first preview. Undefined in the first part. */
  since: number | undefined;
  changes: ScopeRestoreChanges;
  /** The cursor for the next part, or null if this is the last. */
  next: string | null;
};

/** The maximum number of pillars in one transaction, including those restored early to free a name. */
const MAX_TRANSACTION_PILLARS = 2 * LIMITS.batchPillars;
/** The number of versions to read concurrently. */
const READ_CONCURRENCY = 20;

/**
 * Loads the part at the cursor, or the first part. It has at most `limit` changes and `LIMITS.batchBytes` of values.
 * @throws ColonnadeError `unprocessable` (a future moment, or an invalid cursor) | `conflict` (trimmed history) |
 * `kms_unavailable`
 */
export async function loadRestorePart(
  deps: Deps,
  request: z.output<typeof zScopeRestore>,
): Promise<RestorePart> {
  const { pillarenv, pids, limit = LIMITS.batchPillars } = request;
  const cursor = decodeCursor(request.cursor);
  const start: RestorePartStart =
    cursor === undefined
      ? {
          phase: 'delete',
          since: undefined,
          after: undefined,
          at: await resolveRestoreTick(deps.store, pillarenv, { at: request.at, pids }),
        }
      : parsePartStart(cursor);
  const part = await planRestorePart(deps.store, pillarenv, start, { pids, limit });
  const { clock, at } = part;
  const since = start.since ?? clock.tick;
  const resolved = await resolveChanges(deps, part.plan);
  const { changes, last } = truncateChanges(LIMITS.batchBytes, pillarenv, part, resolved);
  const next = last === undefined ? part.next : { phase: 'put' as const, after: last };
  const nextStart = next && formatPartStart({ ...next, at, since });
  return { clock, at, since: start.since, changes, next: encodeCursor(nextStart) };
}

type ResolvedChanges = ScopeRestoreChanges & { same: readonly ScopeRestoreChange[] };

/**
 * Keeps up to `maxBytes` bytes of values, but at least one value. If the part was cut short, `last` is the last pid kept.
 */
function truncateChanges(
  maxBytes: number,
  pillarenv: string,
  { at, marks }: RestorePartPlan,
  { same, ...changes }: ResolvedChanges,
): { changes: ScopeRestoreChanges; last: string | undefined } {
  const sorted = [...changes.create, ...changes.update].sort((a, b) => (a.past.pid < b.past.pid ? -1 : 1));
  let bytes = 0;
  const overflowIndex = sorted.findIndex(({ past }, i) => {
    bytes += toCanonicalBytes(past.value).length;
    return bytes > maxBytes && i > 0;
  });
  const last = sorted[overflowIndex - 1]?.past.pid;
  if (last === undefined) return { changes, last };
  const isKept = ({ pid }: { pid: string }) => pid <= last;
  const { unchanged } = planScopeRestore(pillarenv, at, marks.filter(isKept));
  return {
    changes: {
      ...changes,
      create: changes.create.filter(({ past }) => isKept(past)),
      update: changes.update.filter(({ past }) => isKept(past)),
      unchanged: unchanged + same.filter(({ past }) => isKept(past)).length,
      conflicts: changes.conflicts.filter(
        (conflict) => !['sealed', 'secrecy'].includes(conflict.reason) || isKept(conflict),
      ),
    },
    last,
  };
}

/**
 * Compares each pillar's past and current values. Unchanged pillars are dropped, and a secret that can no longer be
 * decrypted becomes a conflict.
 */
async function resolveChanges(deps: Deps, plan: ScopeRestorePlan): Promise<ResolvedChanges> {
  const read = (marks: readonly { pid: string; tick: number }[]) => readVersions(deps.store, marks);
  const readPairs = async (marks: ScopeRestorePlan['update']): Promise<ScopeRestoreChange[]> => {
    const past = await read(marks.map((mark) => mark.past));
    const current = await read(marks.map((mark) => mark.current));
    return past.map((version, i) => ({ past: version, current: current[i] as PillarVersion }));
  };
  const updates = await readPairs(plan.update);
  const creations = await readPairs(plan.create);
  const keepsSecrecy = ({ past, current }: ScopeRestoreChange) =>
    isWholeSecret(past) === isWholeSecret(current);
  const secrecyConflicts = [...updates, ...creations].filter((change) => !keepsSecrecy(change));
  const update = updates.filter(keepsSecrecy);
  const isSame = ({ past, current }: ScopeRestoreChange) =>
    past.name === current.name && valuesEqualWithKeyOrder(past.value, current.value);
  const differing = update.filter((change) => !isSame(change));
  const same = update.filter(isSame);
  const create = creations.filter(keepsSecrecy);
  const secrets = [...create, ...differing].filter(({ past }) => past.isSecret).map(({ past }) => past);
  const undecryptableIndexes = await findUndecryptable(
    deps.kms,
    secrets.map((version) => ({ context: version, value: version.value })),
    deps.call,
  );
  const undecryptablePids = new Set(
    secrets.filter((_, i) => undecryptableIndexes.has(i)).map(({ pid }) => pid),
  );
  const isDecryptable = ({ past }: ScopeRestoreChange) => !undecryptablePids.has(past.pid);
  const sealed = secrets.filter(({ pid }) => undecryptablePids.has(pid));
  return {
    create: create.filter(isDecryptable),
    update: differing.filter(isDecryptable),
    remove: await read(plan.delete),
    unchanged: plan.unchanged + same.length,
    same,
    conflicts: [
      ...plan.conflicts,
      ...secrecyConflicts.map(({ past: { pid, name } }) => ({ pid, name, reason: 'secrecy' as const })),
      ...sealed.map(({ pid, name }) => ({ pid, name, reason: 'sealed' as const })),
    ],
  };
}

/**
 * Orders the writes so that each name is free when it is needed. A pillar that must give up a name goes first, even if
 * it belongs to a later part.
 */
export async function orderScopeRestoreChanges(
  deps: Deps,
  target: { pillarenv: string; at: number },
  changes: ScopeRestoreChanges,
): Promise<ScopeRestoreChange[]> {
  const waiting = new Map([...changes.update, ...changes.create].map((change) => [change.past.pid, change]));
  const seen = new Set([...waiting.keys(), ...changes.remove.map(({ pid }) => pid)]);
  const ordered: ScopeRestoreChange[] = [];
  const addInOrder = async (change: ScopeRestoreChange): Promise<void> => {
    const { past, current } = change;
    waiting.delete(past.pid);
    if (seen.size > MAX_TRANSACTION_PILLARS) throw createTooManySwapsError();
    const needsName = current.op === 'delete' || past.name !== current.name;
    const holder = needsName
      ? await deps.store.findPillar(past.tgtType, past.tgtId, past.name, past.pillarenv)
      : undefined;
    if (holder !== undefined) {
      const blockingChange =
        waiting.get(holder.pid) ??
        (seen.has(holder.pid) ? undefined : await findPillarChange(deps, target, holder.pid));
      seen.add(holder.pid);
      if (blockingChange !== undefined) await addInOrder(blockingChange);
    }
    ordered.push(change);
    if (ordered.length > MAX_TRANSACTION_PILLARS) throw createTooManySwapsError();
  };
  for (const change of [...waiting.values()]) if (waiting.has(change.past.pid)) await addInOrder(change);
  return ordered;
}

function createTooManySwapsError(): ColonnadeError {
  const reason = `over ${MAX_TRANSACTION_PILLARS} pillars have swapped names, which is too many to restore in one transaction`;
  return new ColonnadeError('unprocessable', `${reason}: rename some of them first`);
}

/** Returns the change that the restore would make to one pillar, if any. */
async function findPillarChange(
  deps: Deps,
  { pillarenv, at }: { pillarenv: string; at: number },
  pid: string,
): Promise<ScopeRestoreChange | undefined> {
  const page = { pids: [pid], at, after: undefined, limit: 1 };
  const { marks } = await deps.store.readScopePage(pillarenv, page);
  const { update } = planScopeRestore(pillarenv, at, marks);
  const emptyPlan = { create: [], delete: [], unchanged: 0, conflicts: [] };
  return (await resolveChanges(deps, { ...emptyPlan, update })).update[0];
}

async function readVersions(
  store: Pick<EstateStore, 'getVersion'>,
  marks: readonly { pid: string; tick: number }[],
): Promise<PillarVersion[]> {
  const versions: PillarVersion[] = [];
  for (let offset = 0; offset < marks.length; offset += READ_CONCURRENCY) {
    const batch = marks.slice(offset, offset + READ_CONCURRENCY);
    for (const version of await Promise.all(batch.map(({ pid, tick }) => store.getVersion(pid, tick)))) {
      if (version === undefined || version.purged)
        throw new ColonnadeError(
          'conflict',
          "the scope's history was purged or trimmed during this request: try again",
        );
      versions.push(version);
    }
  }
  return versions;
}

/** @throws ColonnadeError `conflict`, naming the first pillar that cannot be restored */
export function assertNoConflicts({ conflicts }: ScopeRestoreChanges): void {
  const [first] = conflicts;
  if (first === undefined) return;
  const reason = `${formatQuantity(conflicts.length, 'pillar')} cannot be restored, the first is ${JSON.stringify(first.name)} (${first.reason})`;
  throw new ColonnadeError(
    'conflict',
    `${reason}: a dry run lists the conflicts; to restore the other pillars, name them in pids`,
  );
}
