// `Colonnade-Write-ID` makes a write safe to repeat. Unlike an Idempotency-Key, it stores no response, so it also suits
// writes whose response holds a value or a secret.
import { createHash } from 'node:crypto';
import { ColonnadeError, LIMITS } from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import { createAlreadyDoneError, type ReceiptRequest, requestReceipt } from '../estate/write-receipts.ts';
import type { OpenRoute, Route } from './route.ts';

const HEADER = 'Colonnade-Write-ID';

/** Makes a route honor the header, if a single transaction decides its outcome. */
export function acceptWriteIds<R extends Route | OpenRoute>(
  route: R,
  store: Pick<EstateStore, 'findSavedResponse'>,
): R {
  const { method, path, reviewable } = route.operation;
  const isCovered = method !== 'GET' && (reviewable || /^\/(?:proposals|tokens)\b/u.test(path));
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
    const scope = createHash('sha256').update(JSON.stringify(parts)).digest('hex');
    const assertNotDone = async () => {
      const receipt = await store.findSavedResponse(scope);
      if (receipt !== undefined) throw createAlreadyDoneError(receipt.response);
    };
    await assertNotDone();
    const receiptRequest: ReceiptRequest = { scope };
    try {
      return await requestReceipt(receiptRequest, handle);
    } catch (error) {
      // The first try may have finished meanwhile, and be the very change that this one conflicts with.
      if (receiptRequest.scope !== undefined) await assertNotDone();
      throw error;
    } finally {
      // Background work that the handler woke outlives it.
      receiptRequest.scope = undefined;
    }
  };
  return { ...route, run };
}
