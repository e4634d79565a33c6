// `Colonnade-Write-ID` makes a write safe to repeat. Unlike an Idempotency-Key, it stores no response, so it also suits
// writes whose response holds a value or a secret.
import { createHash } from 'node:crypto';
import { ColonnadeError, type ErrorDetails, LIMITS } from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import { createAlreadyDoneError, type ReceiptRequest, requestReceipt } from '../estate/write-receipts.ts';
import type { OpenRoute, Route } from './route.ts';

const HEADER = 'Colonnade-Write-ID';
/** The writes that honor the header although no protection can hold them. */
const OTHER_PATHS = /^\/(?:proposals|tokens|generations)\b|\/inventory$/u;

type Store = Pick<EstateStore, 'findSavedResponse' | 'getToken'>;

/** Makes a route honor the header, if a single transaction decides its outcome. */
export function acceptWriteIds<R extends Route | OpenRoute>(route: R, store: Store): R {
  const { method, path, reviewable } = route.operation;
  const isCovered = method !== 'GET' && (reviewable || OTHER_PATHS.test(path));
  if (!isCovered || !('run' in route)) return route;
  const run: Route['run'] = async (request, reply, principal, call) => {
    const id = request.headers[HEADER.toLowerCase()];
    const handle = () => route.run(request, reply, principal, call);
    if (id === undefined) return await handle();
    if (typeof id !== 'string' || !/^[\x21-\x7e]+$/u.test(id) || id.length > LIMITS.idempotencyKeyChars) {
      const message = `${HEADER} must be 1–${LIMITS.idempotencyKeyChars} visible ASCII characters`;
      throw new ColonnadeError('bad_request', message, { field: HEADER });
    }
    const parts = [HEADER, principal.sub, method, request.url.split('?')[0], id];
    const receiptRequest: ReceiptRequest = { scope: await findFreeScope(store, parts) };
    try {
      return await requestReceipt(receiptRequest, handle);
    } catch (error) {
      // The first try may have finished meanwhile, and be the very change that this one conflicts with.
      if (receiptRequest.scope !== undefined) await findFreeScope(store, parts);
      throw error;
    } finally {
      // Background work that the handler woke outlives it.
      receiptRequest.scope = undefined;
    }
  };
  return { ...route, run };
}

/**
 * Returns the scope for a request's receipt. A token's creation is rolled back if crypto-kms fails, so a receipt whose
 * token is gone doesn't count, and the next try gets a scope of its own.
 * @throws ColonnadeError with the reason `already_done`
 */
async function findFreeScope(store: Store, parts: readonly unknown[]): Promise<string> {
  const scope = createHash('sha256').update(JSON.stringify(parts)).digest('hex');
  const receipt = await store.findSavedResponse(scope);
  if (receipt === undefined) return scope;
  const { location = '' } = receipt.response as ErrorDetails<'already_done'>;
  const tokenId = /^\/tokens\/(.+)/u.exec(location)?.[1];
  if (tokenId === undefined || (await store.getToken(tokenId)) !== undefined)
    throw createAlreadyDoneError(receipt.response);
  return await findFreeScope(store, [scope]);
}
