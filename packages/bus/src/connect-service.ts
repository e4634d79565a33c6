import type { BusUser } from '@colonnade/contracts';
import type { FlowHealthRegistry } from '@colonnade/service-kit/flow';
import { type Bus, connectBus } from './bus.ts';
import type { BusLogger } from './logger.ts';

/** The settings parsed by `busSettings` in `packages/service-kit`. */
export type BusConfig = {
  natsUrl: string;
  natsNkeySeed: { reveal(): string };
  natsCaFile: string | undefined;
  natsCertFile?: string | undefined;
  natsKeyFile?: string | undefined;
  hostName?: string | undefined;
};

/**
 * Connects a service as its own NATS user. If the connection closes permanently, the process exits with code 1 so that
 * its supervisor restarts it.
 * @throws ColonnadeError `bus_unavailable`, `misconfigured`
 */
export async function connectService(
  user: BusUser,
  config: BusConfig,
  logger: BusLogger,
  flows?: FlowHealthRegistry,
): Promise<Bus> {
  const bus = await connectBus({
    servers: config.natsUrl,
    user,
    nkeySeed: config.natsNkeySeed.reveal(),
    name: user,
    caFile: config.natsCaFile,
    certFile: config.natsCertFile,
    keyFile: config.natsKeyFile,
    hostName: config.hostName,
    logger,
    flows,
    // This throw is not caught: `runService` logs it and exits.
    onClosed: (error) => {
      throw error;
    },
  });
  try {
    await bus.checkRequirements();
    return bus;
  } catch (error) {
    await bus[Symbol.asyncDispose]();
    throw error;
  }
}
