import { withTimeout } from '@colonnade/service-kit/scheduling';
import { jetstreamManager } from '@nats-io/jetstream';
import type { NatsConnection, Subscription } from '@nats-io/transport-node';
import { confirmSubscriptions } from '../confirm-subscriptions.ts';
import { type BusOptions, openConnection, watchConnection } from '../connect.ts';
import { findUnreachableReplicas } from '../replicas.ts';
import { logServerWarnings } from '../requirements/check.ts';
import { combineFitness, type FitnessStatus, subscribeWhileHealthy } from '../subscribe-while-healthy.ts';
import {
  type AuthenticateClient,
  disconnectRevokedClients,
  type ExchangeClientIdentity,
  type IncomingPublication,
  serveLogins,
  servePublications,
} from './clients.ts';
import { EXCHANGE_MAX_PAYLOAD_BYTES, INBOX_STREAM_PREFIX } from './config.ts';
import {
  buildInboxContext,
  createInboxReader,
  createInboxWriter,
  createOrUpdateInbox,
  deleteInbox,
  getInboxEventSubject,
  type InboxSettings,
  isColonnadeInbox,
} from './inbox.ts';
import { watchInboxes } from './inbox-advisories.ts';
import { createInboxDeadLetterQueue } from './inbox-dead-letters.ts';
import { deriveExchangeUserKey, type InternalAccount } from './keys.ts';
import { type NakDeps, serveNaks } from './naks.ts';
import { watchPeers } from './peers.ts';
import { openStoredHints } from './stored-hints.ts';

type ExchangeOptions = Pick<BusOptions, 'servers' | 'caFile' | 'hostName' | 'logger'> &
  NakDeps &
  InboxSettings & {
    key: string;
    authenticate: AuthenticateClient;
    /** Undefined leaves all publications to the other instances. */
    onPublication: ((publication: IncomingPublication) => void) | undefined;
    fitness: FitnessStatus | undefined;
  };

/** The second nats-server, to which outside services connect. Its methods throw the errors of the NATS client. */
export type ConnectedExchange = Awaited<ReturnType<typeof connectExchange>>;
export type Inbox = ReturnType<ConnectedExchange['getInbox']>;

const TIMEOUT_MS = 5000;
const DRAIN_MS = 1000;
const NEW_INBOX_MS = 10_000;

/**
 * Connects pillar-api to the exchange. It answers logins and publications until disposed, except while it stands down.
 * @throws ColonnadeError `bus_unavailable`
 */
export async function connectExchange(options: ExchangeOptions) {
  await using stack = new AsyncDisposableStack();
  const open = async (account: InternalAccount) => {
    const nkeySeed = Buffer.from(deriveExchangeUserKey(options.key, account).getSeed()).toString();
    const loginOptions = { user: 'pillar-api', name: 'pillar-api', nkeySeed, timeoutMs: TIMEOUT_MS } as const;
    const accountConnection = await openConnection({
      ...options,
      ...loginOptions,
      caSetting: 'EXCHANGE_CA_FILE',
    });
    return stack.adopt(accountConnection, (resource) => resource.close());
  };
  const connection = await open('EXCHANGE');
  const watch = watchConnection(connection, options);
  stack.defer(watch.expectClose);
  await logServerWarnings(connection, options.logger, EXCHANGE_MAX_PAYLOAD_BYTES);
  const system = await open('SYS');
  const auth = await open('AUTH');
  const manager = await jetstreamManager(connection, { checkAPI: false, timeout: TIMEOUT_MS });
  const peers = watchPeers({ connection, auth, system }, options.logger);
  const fitness = combineFitness([peers.busFitness, options.fitness ?? []].flat());
  const subscribeOn = (target: NatsConnection, subscribe: () => Subscription) =>
    subscribeWhileHealthy(subscribe, fitness, () => !target.isClosed());
  const { onPublication } = options;
  const publications =
    onPublication && subscribeOn(connection, () => servePublications(connection, onPublication));
  subscribeOn(auth, () => serveLogins(auth, options.key, options.authenticate));
  const watchInbox = watchInboxes(connection);
  const getInbox = (service: string) => {
    const context = buildInboxContext(connection, manager, service);
    const reader = createInboxReader(context, options, watch.hasStayedConnectedSince);
    return {
      ...createInboxWriter(context),
      ...reader,
      ...createInboxDeadLetterQueue(context, options, reader),
      watch: watchInbox.bind(undefined, service),
      prepare: (subscription: string) => createOrUpdateInbox(context, subscription, options),
      delete: () => deleteInbox(context, options),
    };
  };
  serveNaks(connection, getInbox, options);
  await Promise.all([connection, auth].map(confirmSubscriptions));
  const resources = stack.move();
  return {
    isConnected: watch.isConnected,
    /**
     * Call this every `HEARTBEAT_MS`. After the first call, other instances disconnect this one if its heartbeats stop.
     */
    heartbeat: peers.heartbeat,
    joinDeliverers: peers.joinDeliverers,
    ...openStoredHints(connection, () => watch.isConnected() && peers.hasOtherDeliverers()),
    /** Leaves new events to the other instances, after taking those that the server has already sent. Never rejects. */
    drainPublications: (): Promise<void> =>
      withTimeout(Promise.resolve(publications?.drain()), DRAIN_MS, () => new Error('no answer')).catch(
        (err: unknown) => {
          // Events that never arrive cannot be counted.
          const message =
            'the exchange did not confirm the stop, so plain NATS publishes on their way here may be lost';
          if (watch.isConnected()) options.logger.warn({ err }, message);
        },
      ),
    /** Resolves if JetStream responds. In a cluster, that requires a majority of the servers. */
    ping: async () => void (await manager.getAccountInfo()),
    getInbox,
    /** The services that have an inbox. */
    async listInboxes(): Promise<string[]> {
      const streams = await Array.fromAsync(manager.streams.names(getInboxEventSubject('*')));
      return streams
        .filter((name) => name.startsWith(INBOX_STREAM_PREFIX))
        .map((name) => name.slice(INBOX_STREAM_PREFIX.length));
    },
    /** For each inbox, lists the servers that are missing a copy. Skips new inboxes, which may still be replicating. */
    async listReplicaStatus(): Promise<{ behind: string[] }[]> {
      const inboxes = (await Array.fromAsync(manager.streams.list())).filter(isColonnadeInbox);
      const isSettled = ({ created }: { created: string }) => Date.now() - Date.parse(created) > NEW_INBOX_MS;
      return inboxes.filter(isSettled).map((inbox) => ({ behind: findUnreachableReplicas(inbox) }));
    },
    disconnect: (isRevoked: (client: ExchangeClientIdentity) => Promise<boolean>) =>
      disconnectRevokedClients(system, isRevoked),
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}
