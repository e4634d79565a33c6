import { ColonnadeError, type ErrorOptions } from '@colonnade/contracts';

/** The error for a field whose content cannot be accepted. */
export function refuse(field: string, why: string, options?: ErrorOptions): ColonnadeError {
  return new ColonnadeError('unprocessable', `${field}: ${why}`, { ...options, field });
}
