import { formatPillarName } from '@colonnade/api-client/lookups';
import type { PillarView } from '@colonnade/contracts';
import type { Value } from '@colonnade/value/json';
import { describeScope, toApiTarget } from '../lib/scopes.ts';
import { ApiError, callApi, type ListItem } from './client.ts';
import { PAGE_SIZE, useLoad, usePages } from './load.ts';
import { canCall } from './permissions.ts';
import { submitWrite, type WriteTarget } from './write.ts';
import { hasUnconfirmedWrite } from './write-ids.ts';

export type PillarVersionView = ListItem<'GET /pillars/:pid/versions'>;
/** The state of a pillar: the clock of its version, or deleted. */
export type VersionClockOrDeleted = number | 'deleted';

export function toVersionClockOrDeleted(version: PillarVersionView | undefined): VersionClockOrDeleted {
  return version === undefined || version.op === 'delete' ? 'deleted' : version.clock;
}

/**
 * Reads one page of versions, newest first.
 * @throws ApiError
 */
export function readVersions(pid: string, cursor?: string, signal?: AbortSignal) {
  return callApi('GET /pillars/:pid/versions', {
    params: { pid },
    query: { order: 'newest', limit: '50', cursor },
    signal,
  });
}

/** Loads the number of minions that a pillar reaches. There is no data without a pid or without permission. */
export function usePillarMinionCounts(pid: string | undefined) {
  return useLoad(
    (signal) =>
      pid && canCall('GET /pillars/:pid/impact')
        ? callApi('GET /pillars/:pid/impact', { params: { pid }, signal })
        : undefined,
    [pid],
  );
}

export type PillarReach = ReturnType<typeof usePillarReach>;

/** Loads the minions that a pillar reaches, or none without a pid. A lookup secret's `summary` counts its users. */
export function usePillarReach(pid: string | undefined) {
  return usePages(
    async (cursor, signal) => {
      if (pid === undefined) return { items: [], next_cursor: null };
      const request = { params: { pid }, query: { cursor, limit: PAGE_SIZE }, signal };
      const { lookup, ...page } = await callApi('GET /pillars/:pid/reach', request);
      return { ...page, summary: lookup };
    },
    [pid],
  );
}

/**
 * Saves a value if this version is still current.
 * @throws the errors of `submitWrite`; 412 if there is a newer version
 */
export function saveValue(pillar: PillarView, value: Value, reason: string): Promise<PillarView> {
  const { pid, etag, is_secret } = pillar;
  const request = { params: { pid }, body: { value }, headers: { 'if-match': etag } };
  return is_secret
    ? submitWrite('POST /pillars/:pid/replace', request, pillar, reason)
    : submitWrite('PUT /pillars/:pid', request, pillar, reason);
}

/**
 * Saves an outline if this version is still current.
 * @throws the errors of `submitWrite`; 412 if there is a newer version
 */
export function saveOutline(
  pillar: PillarView,
  outline: Value,
  reason: string,
  hidden?: boolean,
): Promise<PillarView> {
  const { pid, etag } = pillar;
  const body = { outline, ...(hidden !== undefined && { hidden }) };
  return submitWrite(
    'PUT /pillars/:pid/outline',
    { params: { pid }, body, headers: { 'if-match': etag } },
    pillar,
    reason,
  );
}

/**
 * Restores a pillar to an earlier state, provided that it has not changed since the user saw it.
 * @returns the pillar's new state
 * @throws the errors of `submitWrite`; 412 if there is a newer version
 */
export async function restorePillar(
  pillar: WriteTarget & { pid: string; name: string },
  expectedState: VersionClockOrDeleted,
  desiredState: VersionClockOrDeleted,
  reason = '',
): Promise<VersionClockOrDeleted> {
  const params = { pid: pillar.pid };
  const headers =
    expectedState === 'deleted'
      ? { 'if-none-match': '*' }
      : await readIfMatchHeader(pillar.pid, expectedState);
  if (desiredState === 'deleted') {
    await submitWrite('DELETE /pillars/:pid', { params, headers }, pillar, reason);
    return desiredState;
  }
  const body = { tick: BigInt(desiredState) };
  const restored = submitWrite('POST /pillars/:pid/restore', { params, headers, body }, pillar, reason);
  return (await restored.catch(explainNameConflict(pillar)).catch(explainDeletedScope(pillar))).clock;
}

/**
 * Deletes a pillar, and in the same change stops merging its name in its scope.
 * @throws the errors of `restorePillar`
 */
export async function deleteAndUnmerge(pillar: PillarSnapshot, reason: string): Promise<void> {
  const request = { params: { pid: pillar.pid }, headers: await readIfMatchHeader(pillar.pid, pillar.clock) };
  await submitWrite('DELETE /pillars/:pid', { ...request, query: { unmerge: 'true' } }, pillar, reason);
}

/** Returns a `catch` handler that names the deleted scope, because the API's error names only the `tgt_id` field. */
function explainDeletedScope({ pillarenv }: WriteTarget): (error: unknown) => never {
  return (error) => {
    if (!(error instanceof ApiError) || error.field !== 'tgt_id') throw error;
    throw new ApiError(error.status, `${describeScope(pillarenv).name} no longer exists. Recreate it first`);
  };
}

export type PillarSnapshot = Pick<PillarView, 'pid' | 'clock' | 'pillarenv' | 'name'>;

/**
 * Renames or moves a pillar, provided that it has not changed since the user saw it.
 * @param otherValues the pids of a lookup secret's other values, which follow in the same change
 * @throws the errors of `restorePillar`
 */
export async function relocatePillar(
  pillar: PillarSnapshot,
  { pillarenv, name }: Pick<PillarSnapshot, 'pillarenv' | 'name'>,
  reason = '',
  otherValues: readonly string[] = [],
): Promise<PillarView> {
  const others = otherValues.length > 0 && { other_values: [...otherValues] };
  const request = { params: { pid: pillar.pid }, headers: await readIfMatchHeader(pillar.pid, pillar.clock) };
  const moved =
    name === pillar.name
      ? submitWrite(
          'POST /pillars/:pid/move',
          { ...request, body: { ...toApiTarget(pillarenv), ...others } },
          pillar,
          reason,
        )
      : submitWrite('POST /pillars/:pid/rename', { ...request, body: { name, ...others } }, pillar, reason);
  // The conflict may be that of another value, which the API names.
  return await (others ? moved : moved.catch(explainNameConflict({ pillarenv, name })));
}

/** Returns a `catch` handler that names the conflicting pillar, because the API's error gives only its pid. */
export function explainNameConflict({
  pillarenv,
  name,
}: Pick<PillarSnapshot, 'pillarenv' | 'name'>): (error: unknown) => never {
  return (error) => {
    if (!(error instanceof ApiError) || error.code !== 'already_exists') throw error;
    const scope = describeScope(pillarenv).name;
    throw new ApiError(
      409,
      `${scope} already has a pillar named ${formatPillarName(name)}, which was left unchanged`,
    );
  };
}

/**
 * Turns a plain pillar into a secret, provided that it has not changed since the user saw it.
 * @throws the errors of `restorePillar`
 */
export async function sealPillar(pillar: PillarSnapshot, reason: string): Promise<PillarView> {
  const headers = await readIfMatchHeader(pillar.pid, pillar.clock);
  return await submitWrite(
    'POST /pillars/:pid/seal',
    { params: { pid: pillar.pid }, headers },
    pillar,
    reason,
  );
}

/** The ETag that each pillar had when it was last read for a write. */
const lastVersions = new Map<string, Pick<PillarView, 'clock' | 'etag'>>();

/**
 * Reads the pillar to get its ETag, because versions don't have one.
 * @throws ApiError, 412 if there is a newer version
 */
async function readIfMatchHeader(pid: string, expectedClock: number): Promise<Record<string, string>> {
  const last = lastVersions.get(pid);
  // If a response was lost, the newer version may be the user's own, and only pillar-api can tell.
  if (last?.clock === expectedClock && hasUnconfirmedWrite(`/pillars/${pid}`))
    return { 'if-match': last.etag };
  const current = await callApi('GET /pillars/:pid', { params: { pid } });
  if (current.clock !== expectedClock)
    throw new ApiError(412, `${current.updated_by} changed ${current.name} in the meantime`);
  lastVersions.set(pid, { clock: current.clock, etag: current.etag });
  return { 'if-match': current.etag };
}
