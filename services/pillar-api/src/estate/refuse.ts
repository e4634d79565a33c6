import { ColonnadeError, type ErrorOptions } from '@colonnade/contracts';

/** Builds the error for a field with invalid content. */
export function refuse(field: string, why: string, options?: ErrorOptions): ColonnadeError {
  return new ColonnadeError('unprocessable', `${field}: ${why}`, { ...options, field });
}
