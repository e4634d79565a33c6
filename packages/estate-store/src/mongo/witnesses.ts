import type { Document, MongoClient, MongoClientOptions } from 'mongodb';
import { listWitnesses } from './term.ts';

/** Direct connections to the members whose replies can confirm the primary's term. */
export type Witnesses = AsyncDisposable & {
  /** False without a primary, behind a router or a direct connection, and for sets that `listWitnesses` rules out. */
  areKnown(): boolean;
  /**
   * Sends `hello` to each of them.
   * @throws the driver's error, unless all of them answer
   */
  ask(): Promise<Document[]>;
};

type MemberConnection = { client: MongoClient; connected: Promise<unknown> };

const POOL_SIZE = 4;

/**
 * Follows the driver's list of members, and connects to each on first use. Call it before the client connects.
 * @param createClient applies the same timeouts and TLS files as `client` has, but no credentials, which `hello` doesn't
 * need
 */
export function watchWitnesses(
  client: MongoClient,
  createClient: (url: string, overrides: MongoClientOptions) => MongoClient,
): Witnesses {
  let addresses: string[] = [];
  const connections = new Map<string, MemberConnection>();
  const disconnect = async (address: string) => {
    const connection = connections.get(address);
    connections.delete(address);
    if (connection !== undefined) await close(connection);
  };
  const connect = (address: string): MemberConnection => {
    const member = createClient(`mongodb://${address}/?directConnection=true`, {
      // The URL can turn on TLS too, and an SRV URL does so by default.
      tls: client.options.tls,
      maxPoolSize: POOL_SIZE,
      serverMonitoringMode: 'poll',
    });
    return { client: member, connected: member.connect() };
  };
  const askMember = async (address: string) => {
    const connection = connections.getOrInsertComputed(address, connect);
    try {
      await connection.connected;
      return await connection.client.db('admin').command({ hello: 1 });
    } catch (error) {
      // A client that failed to connect stays closed.
      if (connections.get(address) === connection) void disconnect(address);
      throw error;
    }
  };
  let isClosed = false;
  client.on('topologyDescriptionChanged', ({ newDescription: { type, servers } }) => {
    const primary = servers.values().find((server) => server.type === 'RSPrimary');
    addresses = !isClosed && type === 'ReplicaSetWithPrimary' && primary ? listWitnesses(primary) : [];
    for (const address of connections.keys()) if (!servers.has(address)) void disconnect(address);
  });
  return {
    areKnown: () => addresses.length > 0,
    ask: () => Promise.all(addresses.map(askMember)),
    async [Symbol.asyncDispose]() {
      isClosed = true;
      addresses = [];
      await Promise.all([...connections.keys()].map(disconnect));
    },
  };
}

async function close({ client, connected }: MemberConnection): Promise<void> {
  const closeQuietly = () => client.close().catch(() => undefined);
  // Closing a client that has only begun to connect has no effect.
  void connected.then(closeQuietly, () => undefined);
  await closeQuietly();
}
