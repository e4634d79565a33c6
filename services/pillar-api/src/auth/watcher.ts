import { createHash, timingSafeEqual } from 'node:crypto';
import { ColonnadeError } from '@colonnade/contracts';
import type { FastifyRequest } from 'fastify';
import { computeRights, type Principal } from './authenticate.ts';
import type { CallerAccess } from './caller-access.ts';

const WATCHED_PATHS = ['/health', '/metrics'];

const hash = (text: string): Buffer => createHash('sha256').update(text).digest();

/**
 * Recognizes `notify` and Prometheus, on their two routes only. Their token needs neither the store nor crypto-kms, so
 * that they can report those outages. As an auditor, it sees every problem, including other users' expiring tokens.
 */
export function findWatcher(
  { method, routeOptions, headers }: FastifyRequest,
  healthToken: string,
  tree: CallerAccess['tree'],
): Principal | undefined {
  if (method !== 'GET' || !WATCHED_PATHS.includes(routeOptions.url ?? '')) return undefined;
  if (!timingSafeEqual(hash(headers.authorization ?? ''), hash(`Bearer ${healthToken}`))) return undefined;
  const watcher: Principal = {
    sub: 'system:watcher',
    tokenId: undefined,
    rateKey: 'watcher',
    workload: undefined,
    ...computeRights({ roles: ['auditor'], scopedRoles: [] }, tree),
    withGrant: () =>
      Promise.reject(
        new ColonnadeError('forbidden', 'this needs an API token', { reason: 'needs_api_token' }),
      ),
    renew: async () => watcher,
  };
  return watcher;
}
