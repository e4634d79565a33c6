import { connectBus, connectService, createUserNkey, type StreamSettings } from '@colonnade/bus';
import { BUS_USERS, type BusUser, getBusPermissions } from '@colonnade/contracts';
import { startTestNats } from '@colonnade/test-support/servers';
import { jetstreamManager, type StreamConfig } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';

export const MIB = 1024 ** 2;
export const STREAM_SIZES = { maxEventsBytes: 16 * MIB, maxAuditBytes: 16 * MIB };

type Options = {
  /** Lines of the configuration, for the server and for the account. */
  server?: string;
  account?: string;
  /** Leaves a subject out of a user's permissions. */
  denies?: (subject: string, user: BusUser) => boolean;
};

/** Starts a nats-server on which Colonnade's users share an account with a shop. */
export async function startSharedAccount(options: Options = {}) {
  const { server = 'max_payload: 4MB', account = 'jetstream: enabled', denies } = options;
  const resources = new AsyncDisposableStack();
  const keys = new Map(BUS_USERS.map((user) => [user, createUserNkey()]));
  const users = [...keys].map(([user, { publicKey: nkey }]) => {
    const { publish, subscribe } = getBusPermissions(user);
    return {
      nkey,
      permissions: { publish: publish.filter((subject) => !denies?.(subject, user)), subscribe },
    };
  });
  const usersJson = JSON.stringify([...users, { user: 'shop', password: 'shop' }], undefined, 1);
  const configText = `${server}\naccounts { APPS {\n${account}\nusers: ${usersJson}\n} }\n`;
  const { url: servers } = resources.use(await startTestNats({ configText }));
  const connection = resources.adopt(await connect({ servers, user: 'shop', pass: 'shop' }), (client) =>
    client.close(),
  );
  const shop = await jetstreamManager(connection, { checkAPI: false });
  const warnings: string[] = [];
  const logger = { info() {}, error() {}, warn: (_: object, text: string) => void warnings.push(text) };
  const getSeed = (user: BusUser) => keys.get(user)?.seed ?? '';
  const connectAs = async (user: BusUser) =>
    resources.use(await connectBus({ servers, user, name: user, nkeySeed: getSeed(user), logger }));
  return {
    shop,
    warnings,
    connectAs,
    async startService(user: BusUser) {
      const config = {
        natsUrl: servers,
        natsNkeySeed: { reveal: () => getSeed(user) },
        natsCaFile: undefined,
      };
      return resources.use(await connectService(user, config, logger));
    },
    provision: async (settings: StreamSettings = {}) =>
      (await connectAs('provisioner')).provisionStreams({ ...STREAM_SIZES, ...settings }),
    async addShopStream(name: string, config: Partial<StreamConfig> = {}) {
      await shop.streams.add({ name, subjects: [`shop.${name}`], ...config });
      await shop.jetstream().publish(`shop.${name}`, 'an order');
    },
    readStreams: async () =>
      (await Array.fromAsync(shop.streams.list())).map(({ config, state }) => ({ config, state })),
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}
