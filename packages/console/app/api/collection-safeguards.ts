import { parseEnv } from '@colonnade/contracts/pillarenv';
import { callApi, canReadEstate, isApiErrorWithStatus } from './client.ts';

/** The role may not cover the collection (403), it may be gone (404), or pillar-api may be older (422). */
const UNKNOWN_STATUSES = [403, 404, 422];

/**
 * Asks for a collection's protections and repository on behalf of a scoped role, which can list neither the ancestors
 * nor the repositories.
 * @throws ApiError
 */
export async function readScopedSafeguards(pillarenv: string, signal?: AbortSignal) {
  const env = parseEnv(pillarenv);
  if (canReadEstate() || env.kind !== 'collection') return undefined;
  const request = { params: { id: env.collectionId }, query: { safeguards: 'show' }, signal } as const;
  const collection = await callApi('GET /collections/:id', request).catch((error) => {
    if (!UNKNOWN_STATUSES.some((status) => isApiErrorWithStatus(error, status))) throw error;
  });
  return collection?.safeguards;
}
