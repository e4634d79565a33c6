import { AUDIT_STREAM } from '@colonnade/contracts';
import type { FitnessOptions } from '@colonnade/service-kit/fitness';
import type { Bus } from './bus.ts';

/**
 * The fitness checks of a service that records its work before it answers. A ping is not enough, because NATS doesn't
 * route around a broken path, so a server can be up and still be cut off from the audit stream's leader.
 */
export function createBusFitnessChecks(
  bus: Pick<Bus, 'ping' | 'readStreamBounds'>,
): FitnessOptions['checks'] {
  return { nats: () => bus.ping(), 'audit stream': () => bus.readStreamBounds(AUDIT_STREAM) };
}
