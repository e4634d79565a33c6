import {
  type CallContext,
  ColonnadeError,
  type DecryptContext,
  getSealedPart,
  LIMITS,
  type listWorkloadScopes,
  readOutline,
  restoreKeyOrder,
  type Workload,
  type zOwnPillars,
} from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import {
  buildMinionNameFacts,
  createOutlineResolver,
  needsDecryption,
  toResolveError,
} from '@colonnade/merge';
import { toCanonicalBytes, type Value } from '@colonnade/value';
import type { z } from 'zod';
import { recordWorkloadRead } from '../estate/audit-changes.ts';
import type { Estate } from '../estate/estate.ts';
import { readPartialSnapshot } from '../estate/read-snapshot.ts';
import type { KmsClient } from '../kms/kms.ts';
import { toWireContext } from '../kms/kms-check.ts';

type Scope = ReturnType<typeof listWorkloadScopes>[number];

/**
 * Reads a consistent snapshot of a workload's pillars and decrypts their secrets, or fails as a whole. crypto-kms
 * decrypts them with the workload's own token, and checks the signature, state and scope itself.
 * @throws ColonnadeError `unauthorized` if the task has ended in the meantime | `too_large` | any crypto-kms error
 */
export async function readWorkloadPillars(
  deps: { estate: Pick<Estate, 'store'>; kms: Pick<KmsClient, 'openForWorkload'> },
  workload: Workload,
  token: string,
  scopes: readonly Scope[],
  call: CallContext,
): Promise<z.output<typeof zOwnPillars>> {
  const pillarenvs = scopes.map(({ pillarenv }) => pillarenv);
  const snapshot = await readPartialSnapshot(deps.estate.store, {
    scopes: pillarenvs,
    ...(workload.kind === 'task' ? { tasks: [workload.task] } : {}),
  });
  // Records from before IDs were restricted may share a pillarenv with a different target, so filter by target too.
  const pillars = scopes.flatMap(({ tgtType, tgtId, pillarenv }) =>
    (snapshot.scopes.get(pillarenv) ?? []).filter(
      (pillar) => pillar.tgtType === tgtType && pillar.tgtId === tgtId,
    ),
  );
  const rows = pillars.filter(isSelfContained);
  checkSize(rows);
  const decrypted = await decryptAll(deps.kms, token, rows.filter(needsDecryption), call);
  const items = rows.map((row) => ({
    name: row.name,
    tgt_type: row.tgtType,
    is_secret: row.isSecret,
    value: row.isSecret ? getDecryptedValue(decrypted, row) : row.value,
  }));
  for (const row of decrypted.keys()) recordWorkloadRead(row);
  const omittedNames = pillars
    .filter((row) => !isSelfContained(row) && !readOutline(row.value)?.generated)
    .map(({ name }) => name);
  return {
    items,
    ...(omittedNames.length === 0 ? {} : { left_out: omittedNames }),
    clock: snapshot.clock.tick,
  };
}

/**
 * Whether a pillar is visible and has no references. A workload gets only these, because its pillars are not merged.
 */
function isSelfContained({ value }: PillarRecord): boolean {
  const outline = readOutline(value);
  return outline === undefined || (!outline.hidden && outline.refersTo.size === 0);
}

/** Stored records are immutable, so the result can be cached. */
const bytesByRecord = new WeakMap<PillarRecord, number>();

function measureBytes(row: PillarRecord): number {
  return bytesByRecord.getOrInsertComputed(row, () => toCanonicalBytes(row.value).length);
}

export function checkSize(rows: readonly PillarRecord[]): void {
  const bytes = rows.reduce((sum, row) => sum + measureBytes(row), 0);
  if (bytes <= LIMITS.ownPillarsBytes) return;
  throw new ColonnadeError('too_large', `the pillars add up to more than ${LIMITS.ownPillarsBytes} bytes`);
}

function getDecryptedValue(decrypted: ReadonlyMap<PillarRecord, Value>, row: PillarRecord): Value {
  if (readOutline(row.value) !== undefined) {
    const key = { name: row.name, strategy: 'whole', layers: [row] } as const;
    const resolver = createOutlineResolver(() => key, {
      facts: buildMinionNameFacts('', ''),
      plaintexts: decrypted,
    });
    const { value } = resolver.resolve(row.name);
    if (resolver.problems[0] !== undefined) throw toResolveError(resolver.problems[0]);
    return value;
  }
  const value = decrypted.get(row);
  // Unreachable: either every secret was decrypted or an error was thrown.
  if (value === undefined) throw new ColonnadeError('internal', 'a secret could not be decrypted');
  return value;
}

export async function decryptAll(
  kms: Pick<KmsClient, 'openForWorkload'>,
  token: string,
  rows: readonly PillarRecord[],
  call: CallContext,
): Promise<ReadonlyMap<PillarRecord, Value>> {
  const decrypted = new Map<PillarRecord, Value>();
  for (const batch of splitIntoBatches(rows)) {
    const items = batch.map((row): { context: DecryptContext; enc: Value } => ({
      context: toWireContext(row),
      enc: getSealedPart(row.value),
    }));
    const reply = await kms.openForWorkload({ token, items }, call);
    for (const [index, row] of batch.entries()) {
      const item = reply.items[index];
      if (item === undefined) throw new ColonnadeError('internal', 'crypto-kms returned too few items');
      if (!item.ok) throw new ColonnadeError(item.error.code, item.error.message);
      decrypted.set(row, restoreKeyOrder(item.result, row.value));
    }
  }
  return decrypted;
}

/**
 * Splits rows into batches that fit one request, by count and by size. Responses fit too, because plaintext is smaller
 * than ciphertext.
 */
function splitIntoBatches(rows: readonly PillarRecord[]): PillarRecord[][] {
  const batches: PillarRecord[][] = [];
  let bytes = Number.POSITIVE_INFINITY;
  for (const row of rows) {
    const size = measureBytes(row);
    if (bytes + size > LIMITS.kmsBatchBytes / 2 || (batches.at(-1)?.length ?? 0) >= LIMITS.kmsBatchItems) {
      batches.push([]);
      bytes = 0;
    }
    batches.at(-1)?.push(row);
    bytes += size;
  }
  return batches;
}
