import type { BusUser } from '@colonnade/contracts';
import { type Bus, connectBus } from './bus.ts';
import type { BusLogger } from './logger.ts';

/** As `busSettings` of `packages/service-kit` reads it. */
export type BusConfig = {
  natsUrl: string;
  natsNkeySeed: { reveal(): string };
  natsCaFile: string | undefined;
  hostName?: string | undefined;
};

/**
 * Connects a service under its own NATS user. If the connection ends for good, the process ends too, with exit code 1: its
 * supervisor starts it again.
 * @throws ColonnadeError `bus_unavailable`
 */
export function connectService(user: BusUser, config: BusConfig, logger: BusLogger): Promise<Bus> {
  return connectBus({
    servers: config.natsUrl,
    user,
    nkeySeed: config.natsNkeySeed.reveal(),
    name: user,
    caFile: config.natsCaFile,
    hostName: config.hostName,
    logger,
    // This throw is not caught: `runService` logs it and exits.
    onClosed: (error) => {
      throw error;
    },
  });
}
