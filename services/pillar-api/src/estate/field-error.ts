import { ColonnadeError, type ErrorOptions } from '@colonnade/contracts';

export function createFieldError(field: string, reason: string, options?: ErrorOptions): ColonnadeError {
  return new ColonnadeError('unprocessable', `${field}: ${reason}`, { ...options, field });
}

/**
 * Converts the store's field names (`parentId` → `parent_id`). If the body refers to a missing record, the status is 422 rather
 * than 404.
 */
export function toHttpError(error: unknown): unknown {
  if (!(error instanceof ColonnadeError) || error.field === undefined) return error;
  const field = error.field.replace(/[A-Z]/gu, (letter) => `_${letter.toLowerCase()}`);
  const code = error.code === 'not_found' || error.code === 'bad_request' ? 'unprocessable' : error.code;
  return new ColonnadeError(code, `${field}: ${error.message}`, { field, cause: error });
}
