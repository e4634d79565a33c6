import {
  type Call,
  ColonnadeError,
  LIMITS,
  type OpenContext,
  type ownScopes,
  readOutline,
  restoreOrder,
  sealedPart,
  type Workload,
  type zOwnPillars,
} from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import { createResolver, factsOf, faultError, holdsSecrets } from '@colonnade/merge';
import { canonicalBytes, type Value } from '@colonnade/value';
import type { z } from 'zod';
import type { Estate } from '../estate/estate.ts';
import { pickSnapshot } from '../estate/read-snapshot.ts';
import type { Kms } from '../kms/kms.ts';
import { toWire } from '../kms/kms-check.ts';

type Scope = ReturnType<typeof ownScopes>[number];

/**
 * Reads a workload's pillars with their secrets opened, all from one moment, or fails. crypto-kms opens them under the
 * workload's own token, and checks signature, state and scope itself.
 * @throws ColonnadeError `unauthorized` (the task ended meanwhile) | `too_large` | errors of crypto-kms
 */
export async function readOwnPillars(
  deps: { estate: Pick<Estate, 'store'>; kms: Pick<Kms, 'openForWorkload'> },
  workload: Workload,
  token: string,
  scopes: readonly Scope[],
  call: Call,
): Promise<z.output<typeof zOwnPillars>> {
  const pillarenvs = scopes.map(({ pillarenv }) => pillarenv);
  const snapshot = await pickSnapshot(deps.estate.store, {
    scopes: pillarenvs,
    ...(workload.kind === 'task' ? { tasks: [workload.task] } : {}),
  });
  // A pillarenv can hold records of another target of the same name, from before ids were bounded.
  const all = scopes.flatMap(({ tgtType, tgtId, pillarenv }) =>
    (snapshot.scopes.get(pillarenv) ?? []).filter((one) => one.tgtType === tgtType && one.tgtId === tgtId),
  );
  const rows = all.filter(standsAlone);
  checkSize(rows);
  const opened = await openAll(deps.kms, token, rows.filter(holdsSecrets), call);
  const items = rows.map((row) => ({
    name: row.name,
    tgt_type: row.tgtType,
    is_secret: row.isSecret,
    value: row.isSecret ? openedOf(opened, row) : row.value,
  }));
  const leftOut = all
    .filter((row) => !standsAlone(row) && !readOutline(row.value)?.generated)
    .map(({ name }) => name);
  return { items, ...(leftOut.length === 0 ? {} : { left_out: leftOut }), clock: snapshot.clock.tick };
}

/** A workload has no merge, so it gets no pillar that is hidden or draws on others. */
function standsAlone({ value }: PillarRecord): boolean {
  const outline = readOutline(value);
  return outline === undefined || (!outline.hidden && outline.refersTo.size === 0);
}

function checkSize(rows: readonly PillarRecord[]): void {
  const bytes = rows.reduce((sum, { value }) => sum + canonicalBytes(value).length, 0);
  if (bytes <= LIMITS.ownPillarsBytes) return;
  throw new ColonnadeError('too_large', `the pillars are over ${LIMITS.ownPillarsBytes} bytes together`);
}

function openedOf(opened: ReadonlyMap<PillarRecord, Value>, row: PillarRecord): Value {
  if (readOutline(row.value) !== undefined) {
    const key = { name: row.name, strategy: 'whole', layers: [row] } as const;
    const resolver = createResolver(() => key, { facts: factsOf('', ''), opened });
    const { value } = resolver.resolve(row.name);
    if (resolver.faults[0] !== undefined) throw faultError(resolver.faults[0]);
    return value;
  }
  const value = opened.get(row);
  // This cannot happen: every secret was opened, or an error was thrown.
  if (value === undefined) throw new ColonnadeError('internal', 'a secret could not be decrypted');
  return value;
}

async function openAll(
  kms: Pick<Kms, 'openForWorkload'>,
  token: string,
  rows: readonly PillarRecord[],
  call: Call,
): Promise<ReadonlyMap<PillarRecord, Value>> {
  const opened = new Map<PillarRecord, Value>();
  for (const batch of batchesOf(rows)) {
    const items = batch.map((row): { context: OpenContext; enc: Value } => ({
      context: toWire(row),
      enc: sealedPart(row.value),
    }));
    const answer = await kms.openForWorkload({ token, items }, call);
    for (const [at, row] of batch.entries()) {
      const item = answer.items[at];
      if (item === undefined) throw new ColonnadeError('internal', 'crypto-kms answered with too few items');
      if (!item.ok) throw new ColonnadeError(item.error.code, item.error.message);
      opened.set(row, restoreOrder(item.result, row.value));
    }
  }
  return opened;
}

/** As many as one request may hold, by count and by bytes: answers are smaller than what is sealed. */
function batchesOf(rows: readonly PillarRecord[]): PillarRecord[][] {
  const batches: PillarRecord[][] = [];
  let bytes = Number.POSITIVE_INFINITY;
  for (const row of rows) {
    const size = canonicalBytes(row.value).length;
    if (bytes + size > LIMITS.kmsBatchBytes / 2 || (batches.at(-1)?.length ?? 0) >= LIMITS.kmsBatchItems) {
      batches.push([]);
      bytes = 0;
    }
    batches.at(-1)?.push(row);
    bytes += size;
  }
  return batches;
}
