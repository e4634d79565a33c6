// A receipt records that a request's write was stored, in the same transaction. It holds no values.
import { AsyncLocalStorage } from 'node:async_hooks';
import { ColonnadeError, type ErrorDetails, LIMITS } from '@colonnade/contracts';
import type { Mutation, WriteBatch } from '@colonnade/estate-store';
import { fromPlain, type Value } from '@colonnade/value';

type Receipt = Partial<ErrorDetails<'already_done'>>;
/** `scope` identifies the receipt. It is unset once the request has written, or has ended. */
export type ReceiptRequest = { scope: string | undefined };

const requestStorage = new AsyncLocalStorage<ReceiptRequest>();

/** Runs a handler whose first write leaves a receipt. */
export function requestReceipt<T>(request: ReceiptRequest, handle: () => Promise<T>): Promise<T> {
  return requestStorage.run(request, handle);
}

/** Whether the current request has asked for a receipt, and no write has stored it yet. */
export function isReceiptOwed(): boolean {
  return requestStorage.getStore()?.scope !== undefined;
}

/**
 * Writes a batch, with a receipt if the current request asked for one.
 * @throws ColonnadeError with the reason `already_done` if a concurrent request stored that receipt first
 */
export async function writeWithReceipt<R extends { replayed: false } | { replayed: true; response: Value }>(
  batch: Pick<WriteBatch, 'mutations' | 'idempotency' | 'clearance'>,
  write: (receipt: Pick<WriteBatch, 'idempotency'>) => Promise<R>,
): Promise<R> {
  const request = requestStorage.getStore();
  if (request?.scope === undefined || batch.idempotency || batch.clearance?.isTrial) return await write({});
  if (batch.mutations.some(isPreparatory)) return await write({});
  const response = fromPlain(Object.assign({}, ...batch.mutations.map(describeCreated).reverse()));
  const expiresAtMs = Date.now() + LIMITS.idempotencyKeepMs;
  const result = await write({
    idempotency: { scope: request.scope, fingerprint: '', response, expiresAtMs },
  });
  if (result.replayed) throw createAlreadyDoneError(result.response);
  request.scope = undefined;
  return result;
}

export function createAlreadyDoneError(stored: Value): ColonnadeError {
  const details = stored as ErrorDetails<'already_done'>;
  const advice = details.location?.startsWith('/tokens/')
    ? ". Its token can't be shown again, so delete that token and create another"
    : '';
  return new ColonnadeError('conflict', `the first try worked, so nothing was written again${advice}`, {
    reason: 'already_done',
    details: { ...details },
  });
}

/** An admin's token is expired in one write, and only then deleted in another. */
function isPreparatory(mutation: Mutation): boolean {
  return mutation.kind === 'token.put' && mutation.expect !== 'absent';
}

function describeCreated(mutation: Mutation): Receipt {
  if (mutation.kind === 'pillar.create') return { location: `/pillars/${mutation.record.pid}` };
  if (!('expect' in mutation) || mutation.expect !== 'absent') return {};
  if (mutation.kind === 'collection.put')
    return { location: `/collections/${encodeURIComponent(mutation.record.id)}` };
  if (mutation.kind === 'token.put') return { location: `/tokens/${mutation.record.id}` };
  return mutation.kind === 'proposal.put' && mutation.record.state === 'open'
    ? { proposal: mutation.record.id }
    : {};
}
