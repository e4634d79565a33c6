import type { PillarView } from '@colonnade/contracts';
import { showName, type Value } from '@colonnade/value/json';
import { describeScope, targetOf } from '../lib/scopes.ts';
import { ApiError, call, type Item, seesEstate } from './client.ts';
import { useLoad } from './load.ts';
import { type Subject, write } from './write.ts';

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

/** Saves a value over exactly this version. @throws as `write`, 412 if there is a newer version */
export function saveValue(pillar: PillarView, value: Value, reason: string): Promise<PillarView> {
  const { pid, etag, is_secret } = pillar;
  const request = { params: { pid }, body: { value }, headers: { 'if-match': etag } };
  return is_secret
    ? write('POST /pillars/:pid/replace', request, pillar, reason)
    : write('PUT /pillars/:pid', request, pillar, reason);
}

/** Saves an outline over exactly this version. @throws as `write`, 412 if there is a newer version */
export function saveOutline(
  pillar: PillarView,
  outline: Value,
  reason: string,
  hidden?: boolean,
): Promise<PillarView> {
  const { pid, etag } = pillar;
  const body = { outline, ...(hidden !== undefined && { hidden }) };
  return write(
    'PUT /pillars/:pid/outline',
    { params: { pid }, body, headers: { 'if-match': etag } },
    pillar,
    reason,
  );
}

/**
 * Makes a pillar what it was, if it still is what the user saw.
 * @returns what it is afterwards
 * @throws as `write`, 412 if there is a newer version
 */
export async function restore(
  pillar: Subject & { pid: string; name: string },
  seen: Standing,
  wanted: Standing,
  reason = '',
): Promise<Standing> {
  const params = { pid: pillar.pid };
  const headers = seen === 'deleted' ? { 'if-none-match': '*' } : await conditionOf(pillar.pid, seen);
  if (wanted === 'deleted') {
    await write('DELETE /pillars/:pid', { params, headers }, pillar, reason);
    return wanted;
  }
  const body = { tick: BigInt(wanted) };
  const restored = write('POST /pillars/:pid/restore', { params, headers, body }, pillar, reason);
  return (await restored.catch(ifTaken(pillar)).catch(ifScopeIsGone(pillar))).clock;
}

/** A handler for `catch` that names a deleted scope. The API names only its own field. */
function ifScopeIsGone({ pillarenv }: Subject): (thrown: unknown) => never {
  return (thrown) => {
    if (!(thrown instanceof ApiError) || thrown.field !== 'tgt_id') throw thrown;
    throw new ApiError(
      thrown.status,
      `${describeScope(pillarenv).name} no longer exists. Create it again first`,
    );
  };
}

type Seen = Pick<PillarView, 'pid' | 'clock' | 'pillarenv' | 'name'>;

/** Gives a pillar another name, or else another scope, if it still is what the user saw. @throws as `restore` */
export async function relocate(
  pillar: Seen,
  { pillarenv, name }: Pick<Seen, 'pillarenv' | 'name'>,
  reason = '',
): Promise<PillarView> {
  const request = { params: { pid: pillar.pid }, headers: await conditionOf(pillar.pid, pillar.clock) };
  const moved =
    name === pillar.name
      ? write('POST /pillars/:pid/move', { ...request, body: targetOf(pillarenv) }, pillar, reason)
      : write('POST /pillars/:pid/rename', { ...request, body: { name } }, pillar, reason);
  return await moved.catch(ifTaken({ pillarenv, name }));
}

/** A handler for `catch` that names the pillar which holds a place. The API gives only its pid. */
export function ifTaken({ pillarenv, name }: Pick<Seen, 'pillarenv' | 'name'>): (thrown: unknown) => never {
  return (thrown) => {
    if (!(thrown instanceof ApiError) || thrown.code !== 'already_exists') throw thrown;
    const scope = describeScope(pillarenv).name;
    throw new ApiError(409, `${scope} already has a pillar ${showName(name)}, which keeps its value`);
  };
}

/** Makes a plain pillar a secret, if it still is what the user saw. @throws as `restore` */
export async function seal(pillar: Seen, reason: string): Promise<PillarView> {
  const headers = await conditionOf(pillar.pid, pillar.clock);
  return await write('POST /pillars/:pid/seal', { params: { pid: pillar.pid }, headers }, pillar, reason);
}

/** A version has no ETag, so the pillar is read for it. @throws ApiError, 412 if there is a newer version */
async function conditionOf(pid: string, seen: number): Promise<Record<string, string>> {
  const now = await call('GET /pillars/:pid', { params: { pid } });
  if (now.clock !== seen) throw new ApiError(412, `${now.updated_by} changed ${now.name} meanwhile`);
  return { 'if-match': now.etag };
}
