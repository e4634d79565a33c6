import { ColonnadeError, type ErrorOptions } from '@colonnade/contracts';

export function createFieldError(field: string, reason: string, options?: ErrorOptions): ColonnadeError {
  return new ColonnadeError('unprocessable', `${field}: ${reason}`, { ...options, field });
}
