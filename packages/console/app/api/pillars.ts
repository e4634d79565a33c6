import type { PillarView } from '@colonnade/contracts';
import type { Value } from '@colonnade/value/json';
import { ApiError, call, type Item, seesEstate } from './client.ts';
import { useLoad } from './load.ts';

export type Version = Item<'GET /pillars/:pid/versions'>;
/** The state of a pillar: the clock of its version, or deleted. */
export type Standing = number | 'deleted';

export function standingOf(version: Version | undefined): Standing {
  return version === undefined || version.op === 'delete' ? 'deleted' : version.clock;
}

/** One page of versions, the newest first. @throws ApiError */
export function readVersions(pid: string, cursor?: string, signal?: AbortSignal) {
  return call('GET /pillars/:pid/versions', {
    params: { pid },
    query: { order: 'newest', limit: '50', cursor },
    signal,
  });
}

/** How many minions a pillar reaches. Without a pid, or the right to know, there is no data. */
export function useImpact(pid: string | undefined) {
  return useLoad(
    (signal) =>
      pid && seesEstate() ? call('GET /pillars/:pid/impact', { params: { pid }, signal }) : undefined,
    [pid],
  );
}

/** Saves a value over exactly this version. @throws ApiError, 412 if there is a newer version */
export function saveValue({ pid, etag, is_secret }: PillarView, value: Value): Promise<PillarView> {
  const request = { params: { pid }, body: { value }, headers: { 'if-match': etag } };
  return is_secret ? call('POST /pillars/:pid/replace', request) : call('PUT /pillars/:pid', request);
}

/** Saves an outline over exactly this version. @throws ApiError, 412 if there is a newer version */
export function saveOutline(
  { pid, etag }: PillarView,
  outline: Value,
  hidden?: boolean,
): Promise<PillarView> {
  const body = { outline, ...(hidden !== undefined && { hidden }) };
  return call('PUT /pillars/:pid/outline', { params: { pid }, body, headers: { 'if-match': etag } });
}

/**
 * Makes a pillar what it was, if it still is what the user saw.
 * @returns what it is afterwards
 * @throws ApiError, 412 if there is a newer version
 */
export async function restore(pid: string, seen: Standing, wanted: Standing): Promise<Standing> {
  const params = { pid };
  const now = seen === 'deleted' ? undefined : await call('GET /pillars/:pid', { params });
  if (now !== undefined && now.clock !== seen)
    throw new ApiError(412, `${now.updated_by} changed ${now.name} meanwhile`);
  const headers: Record<string, string> =
    now === undefined ? { 'if-none-match': '*' } : { 'if-match': now.etag };
  if (wanted !== 'deleted')
    return (await call('POST /pillars/:pid/restore', { params, headers, body: { tick: BigInt(wanted) } }))
      .clock;
  await call('DELETE /pillars/:pid', { params, headers });
  return wanted;
}
