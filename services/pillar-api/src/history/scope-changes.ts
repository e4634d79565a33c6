import {
  type Call,
  ColonnadeError,
  isWholeSecret,
  LIMITS,
  quantity,
  type zScopeRestore,
} from '@colonnade/contracts';
import type { Clock, EstateStore, PillarVersion } from '@colonnade/estate-store';
import { canonicalBytes, valuesIdentical } from '@colonnade/value';
import type { z } from 'zod';
import { readCursor, writeCursor } from '../http/pages.ts';
import type { Kms } from '../kms/kms.ts';
import { findUndecryptable } from '../kms/kms-check.ts';
import { findClock, type PartPlan, type PartStart, planPart, readStart, writeStart } from './scope-part.ts';
import { planScope, type ScopeConflict, type ScopePlan } from './scope-plan.ts';

/** `now` is the latest version, which for a deleted pillar is the deletion. */
export type ScopeChange = { past: PillarVersion; now: PillarVersion };

export type ScopeChanges = {
  create: readonly ScopeChange[];
  update: readonly ScopeChange[];
  remove: readonly PillarVersion[];
  unchanged: number;
  conflicts: readonly ScopeConflict[];
};

type Store = Pick<EstateStore, 'readScopePage' | 'findScopeChange' | 'getVersion' | 'findPillar'>;
type Deps = { store: Store; kms: Pick<Kms, 'check'>; call: Call };

/** One part of the changes that restore a scope. */
export type ScopePart = {
  clock: Clock;
  at: number;
  /** The clock of the first preview. Undefined in the first part. */
  since: number | undefined;
  changes: ScopeChanges;
  /** The cursor for the next part, or null if this is the last. */
  next: string | null;
};

/** The maximum number of pillars in one transaction, including those restored early to free a name. */
const MAX_PLACED = 2 * LIMITS.batchPillars;
/** The number of versions to read concurrently. */
const READ_AT_ONCE = 20;

/**
 * Loads the part at the cursor, or the first part. It has at most `limit` changes and `LIMITS.batchBytes` of values.
 * @throws ColonnadeError `unprocessable` (a future moment, or an invalid cursor) | `conflict` (trimmed history) |
 * `kms_unavailable`
 */
export async function loadPart(deps: Deps, asked: z.output<typeof zScopeRestore>): Promise<ScopePart> {
  const { pillarenv, pids, limit = LIMITS.batchPillars } = asked;
  const cursor = readCursor(asked.cursor);
  const start: PartStart =
    cursor === undefined
      ? {
          phase: 'delete',
          since: undefined,
          after: undefined,
          at: await findClock(deps.store, pillarenv, { at: asked.at, pids }),
        }
      : readStart(cursor);
  const part = await planPart(deps.store, pillarenv, start, { pids, limit });
  const { clock, at } = part;
  const since = start.since ?? clock.tick;
  const settled = await settle(deps, part.plan);
  const { changes, last } = cutAt(LIMITS.batchBytes, pillarenv, part, settled);
  const next = last === undefined ? part.next : { phase: 'put' as const, after: last };
  const text = next && writeStart({ ...next, at, since });
  return { clock, at, since: start.since, changes, next: writeCursor(text) };
}

type Settled = ScopeChanges & { same: readonly ScopeChange[] };

/**
 * Keeps up to `max` bytes of values, but at least one value. If the part was cut short, `last` is the last pid kept.
 */
function cutAt(
  max: number,
  pillarenv: string,
  { at, marks }: PartPlan,
  { same, ...changes }: Settled,
): { changes: ScopeChanges; last: string | undefined } {
  const inOrder = [...changes.create, ...changes.update].sort((a, b) => (a.past.pid < b.past.pid ? -1 : 1));
  let bytes = 0;
  const over = inOrder.findIndex(({ past }, i) => {
    bytes += canonicalBytes(past.value).length;
    return bytes > max && i > 0;
  });
  const last = inOrder[over - 1]?.past.pid;
  if (last === undefined) return { changes, last };
  const isKept = ({ pid }: { pid: string }) => pid <= last;
  const { unchanged } = planScope(pillarenv, at, marks.filter(isKept));
  return {
    changes: {
      ...changes,
      create: changes.create.filter(({ past }) => isKept(past)),
      update: changes.update.filter(({ past }) => isKept(past)),
      unchanged: unchanged + same.filter(({ past }) => isKept(past)).length,
      conflicts: changes.conflicts.filter(
        (one) => !['sealed', 'secrecy'].includes(one.reason) || isKept(one),
      ),
    },
    last,
  };
}

/**
 * Compares each pillar's past and current values. Unchanged pillars are dropped, and a secret that can no longer be
 * decrypted becomes a conflict.
 */
async function settle(deps: Deps, plan: ScopePlan): Promise<Settled> {
  const read = (marks: readonly { pid: string; tick: number }[]) => readVersions(deps.store, marks);
  const pairUp = async (marks: ScopePlan['update']): Promise<ScopeChange[]> => {
    const [past, now] = [await read(marks.map((m) => m.past)), await read(marks.map((m) => m.now))];
    return past.map((version, i) => ({ past: version, now: now[i] as PillarVersion }));
  };
  const [updates, creations] = [await pairUp(plan.update), await pairUp(plan.create)];
  const keepsSecrecy = ({ past, now }: ScopeChange) => isWholeSecret(past) === isWholeSecret(now);
  const ofSecrecy = [...updates, ...creations].filter((one) => !keepsSecrecy(one));
  const update = updates.filter(keepsSecrecy);
  const isSame = ({ past, now }: ScopeChange) =>
    past.name === now.name && valuesIdentical(past.value, now.value);
  const differing = update.filter((one) => !isSame(one));
  const same = update.filter(isSame);
  const create = creations.filter(keepsSecrecy);
  const secrets = [...create, ...differing].filter(({ past }) => past.isSecret).map(({ past }) => past);
  const bad = await findUndecryptable(
    deps.kms,
    secrets.map((version) => ({ context: version, value: version.value })),
    deps.call,
  );
  const unopenable = new Set(secrets.filter((_, i) => bad.has(i)).map(({ pid }) => pid));
  const opens = ({ past }: ScopeChange) => !unopenable.has(past.pid);
  const sealed = secrets.filter(({ pid }) => unopenable.has(pid));
  return {
    create: create.filter(opens),
    update: differing.filter(opens),
    remove: await read(plan.delete),
    unchanged: plan.unchanged + same.length,
    same,
    conflicts: [
      ...plan.conflicts,
      ...ofSecrecy.map(({ past: { pid, name } }) => ({ pid, name, reason: 'secrecy' as const })),
      ...sealed.map(({ pid, name }) => ({ pid, name, reason: 'sealed' as const })),
    ],
  };
}

/**
 * Orders the writes so that each name is free when it is needed. A pillar that must give up a name goes first, even if
 * it belongs to a later part.
 */
export async function arrange(
  deps: Deps,
  asked: { pillarenv: string; at: number },
  changes: ScopeChanges,
): Promise<ScopeChange[]> {
  const waiting = new Map([...changes.update, ...changes.create].map((one) => [one.past.pid, one]));
  const seen = new Set([...waiting.keys(), ...changes.remove.map(({ pid }) => pid)]);
  const ordered: ScopeChange[] = [];
  const place = async (change: ScopeChange): Promise<void> => {
    const { past, now } = change;
    waiting.delete(past.pid);
    if (seen.size > MAX_PLACED) throw tooEntangled();
    const moves = now.op === 'delete' || past.name !== now.name;
    const holder = moves
      ? await deps.store.findPillar(past.tgtType, past.tgtId, past.name, past.pillarenv)
      : undefined;
    if (holder !== undefined) {
      const first =
        waiting.get(holder.pid) ??
        (seen.has(holder.pid) ? undefined : await findOne(deps, asked, holder.pid));
      seen.add(holder.pid);
      if (first !== undefined) await place(first);
    }
    ordered.push(change);
    if (ordered.length > MAX_PLACED) throw tooEntangled();
  };
  for (const change of [...waiting.values()]) if (waiting.has(change.past.pid)) await place(change);
  return ordered;
}

function tooEntangled(): ColonnadeError {
  const why = `over ${MAX_PLACED} pillars have swapped names, which is too many to restore in one transaction`;
  return new ColonnadeError('unprocessable', `${why}: rename some of them first`);
}

/** Returns the change that the restore would make to one pillar, if any. */
async function findOne(
  deps: Deps,
  { pillarenv, at }: { pillarenv: string; at: number },
  pid: string,
): Promise<ScopeChange | undefined> {
  const page = { pids: [pid], at, after: undefined, limit: 1 };
  const { marks } = await deps.store.readScopePage(pillarenv, page);
  const { update } = planScope(pillarenv, at, marks);
  const none = { create: [], delete: [], unchanged: 0, conflicts: [] };
  return (await settle(deps, { ...none, update })).update[0];
}

async function readVersions(
  store: Pick<EstateStore, 'getVersion'>,
  marks: readonly { pid: string; tick: number }[],
): Promise<PillarVersion[]> {
  const versions: PillarVersion[] = [];
  for (let from = 0; from < marks.length; from += READ_AT_ONCE) {
    const part = marks.slice(from, from + READ_AT_ONCE);
    for (const found of await Promise.all(part.map(({ pid, tick }) => store.getVersion(pid, tick)))) {
      if (found === undefined || found.purged)
        throw new ColonnadeError(
          'conflict',
          "the scope's history was purged or trimmed during this request: try again",
        );
      versions.push(found);
    }
  }
  return versions;
}

/** @throws ColonnadeError `conflict`, naming the first pillar that cannot be restored */
export function checkFree({ conflicts }: ScopeChanges): void {
  const [first] = conflicts;
  if (first === undefined) return;
  const why = `${quantity(conflicts.length, 'pillar')} cannot be restored, the first is ${JSON.stringify(first.name)} (${first.reason})`;
  throw new ColonnadeError(
    'conflict',
    `${why}: a dry run lists the conflicts; to restore the other pillars, name them in pids`,
  );
}
