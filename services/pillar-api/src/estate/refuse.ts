import { ColonnadeError, type ErrorOptions } from '@colonnade/contracts';

export function refuse(field: string, why: string, options?: ErrorOptions): ColonnadeError {
  return new ColonnadeError('unprocessable', `${field}: ${why}`, { ...options, field });
}
