import {
  type Bus,
  type BusConfig,
  type BusRoute,
  type BusServiceOptions,
  connectService,
  type RunningBusService,
} from '@colonnade/bus';
import { ColonnadeError, type PeerChannel, startCall } from '@colonnade/contracts';
import type { Logger } from '@colonnade/service-kit';
import type { FlowHealthRegistry } from '@colonnade/service-kit/flow';
import type { SpoolItem } from './spool.ts';

export type DeferredBus = AsyncDisposable & {
  /**
   * Connects and starts serving requests. A job retries this until it succeeds.
   * @throws ColonnadeError `bus_unavailable`
   */
  connect(): Promise<void>;
  /** @throws ColonnadeError `bus_unavailable` if there is no connection or the message was not stored */
  publish(item: SpoolItem): Promise<void>;
  /** Registers the routes to serve until the result is disposed. Call it once, before `connect`. */
  serve(service: BusServiceOptions, routes: readonly BusRoute[]): AsyncDisposable;
  isConnected(): boolean;
  /** Call `listen` once, before `connect`. */
  peers: PeerChannel;
};

const PUBLISH_TIMEOUT_MS = 5000;

/** Creates a NATS connection that can be established later, so that a rotation never waits for NATS. */
export function createDeferredBus(
  config: BusConfig,
  logger: Logger,
  flows?: FlowHealthRegistry,
): DeferredBus {
  let bus: Bus | undefined;
  let serveArgs: [BusServiceOptions, readonly BusRoute[]] | undefined;
  let serving: Promise<RunningBusService> | undefined;
  let listenArgs: Parameters<PeerChannel['listen']> | undefined;
  let subscription: Disposable | undefined;
  return {
    peers: {
      send: (recipient, message) => bus?.peers.send(recipient, message),
      listen(...args) {
        listenArgs = args;
        return { [Symbol.dispose]: () => subscription?.[Symbol.dispose]() };
      },
    },
    isConnected: () => bus?.isConnected() === true,
    async connect() {
      bus ??= await connectService('tls-rotator', config, logger, flows);
      subscription ??= listenArgs && bus.peers.listen(...listenArgs);
      serving = serveArgs && bus.serve(...serveArgs);
      await serving;
    },
    serve(service, routes) {
      serveArgs = [service, routes];
      return {
        async [Symbol.asyncDispose]() {
          serveArgs = undefined;
          await (await serving?.catch(() => undefined))?.[Symbol.asyncDispose]();
        },
      };
    },
    async publish({ subject, msgId, payload }) {
      if (bus?.isConnected() !== true) throw new ColonnadeError('bus_unavailable', 'not connected to NATS');
      // An earlier attempt may have stored the message even though its acknowledgment was lost.
      await bus.publishDurable(
        { subject, msgId, payload, allowDuplicate: true },
        startCall(PUBLISH_TIMEOUT_MS),
      );
    },
    async [Symbol.asyncDispose]() {
      await bus?.[Symbol.asyncDispose]();
    },
  };
}
