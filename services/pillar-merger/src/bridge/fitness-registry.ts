import { BRIDGE_HEALTHY_KEY } from '@colonnade/contracts';
import { withTimeout } from '@colonnade/service-kit';
import type { FallbackFitnessRegistry } from '@colonnade/service-kit/fitness';
import type { Redis } from 'ioredis';

/** Longer than the time between two checks, but shorter than a failure must last, in case all mergers share it. */
const FITNESS_TTL_MS = 5000;
const REPLY_TIMEOUT_MS = 1000;

/** Lets a merger that has lost NATS learn through Redis that another merger can answer the masters. */
export function createFitnessRegistry(commands: Redis, consumer: string): FallbackFitnessRegistry {
  // A Redis that doesn't answer proves nothing, and the bridge reports the outage.
  const waitForReply = (command: Promise<string | null>) =>
    withTimeout(command, REPLY_TIMEOUT_MS, () => new Error('Redis is slow')).catch(() => null);
  return {
    reportFit: async () =>
      void (await waitForReply(commands.set(BRIDGE_HEALTHY_KEY, consumer, 'PX', FITNESS_TTL_MS))),
    hasFitSibling: async () =>
      ((await waitForReply(commands.get(BRIDGE_HEALTHY_KEY))) ?? consumer) !== consumer,
  };
}
