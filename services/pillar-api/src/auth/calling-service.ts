import { ColonnadeError, type OperationServiceAccess } from '@colonnade/contracts';
import type { Principal } from './authenticate.ts';

/** Returns the service whose identity the caller presents, if any. */
export function getCallingService({ workload: credential }: Principal): string | undefined {
  const workload = credential?.kind === 'identity' ? credential.identity.workload : undefined;
  return workload?.kind === 'service' ? workload.service : undefined;
}

/**
 * Whether the caller is a service that may use an operation without its permission.
 * @throws ColonnadeError `forbidden` if it names another service
 */
export function admitService(
  principal: Principal,
  access: OperationServiceAccess | undefined,
  params: unknown,
): boolean {
  const service = getCallingService(principal);
  if (service === undefined || access === undefined) return false;
  if (access === 'own' && (params as { id?: string }).id !== service)
    throw new ColonnadeError('forbidden', `this identity reaches only the inbox of ${service}`);
  principal.access.checks.count += 1;
  return true;
}
