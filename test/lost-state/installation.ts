import assert from 'node:assert/strict';
import { cp } from 'node:fs/promises';
import path from 'node:path';
import { connectBus } from '@colonnade/bus';
import { createApiClient, type InstallationSecrets, loadSecrets, startStack } from '@colonnade/embedded';
import { runCommand } from '@colonnade/embedded/servers';
import { getProgramPath } from '@colonnade/test-support/bundles';
import { createHealthClient } from '@colonnade/test-support/health';
import { buildStoreEnv, startTestMongo } from '@colonnade/test-support/mongo';
import { tempDir } from '@colonnade/test-support/temp';

/** `folders` is one host with SQLite. `streams` keeps its state as a cluster does, in MongoDB and NATS. */
export type Layout = 'folders' | 'streams';
export type Installation = Awaited<ReturnType<typeof startInstallation>>;
export type Part = keyof Installation['parts'];

const MIB = 2 ** 20;
const COMMON_ENV = {
  // An imported key would hide the loss of the keyring until the first rotation.
  PILLARS_KEK_FILE: '',
  KMS_KEY_PREPUBLISH_S: '1',
  DELIVERY_ATTEMPTS_S: '3600',
  GENERATION_DEBOUNCE_MS: '50',
  REQUEST_BUDGET_MS: '15000',
};
const STREAMS_ENV = { KMS_STATE: 'stream', HOOKS_HISTORY_COPY: 'true', STORE_PATH: '' };

/** @param secretsDir another installation's root key and service logins, which would otherwise keep its data from opening */
export async function startInstallation(layout: Layout, secretsDir?: string) {
  await using startup = new AsyncDisposableStack();
  const dir = startup.use(await tempDir('lost-state')).path;
  if (secretsDir !== undefined)
    await cp(secretsDir, path.join(dir, 'secrets'), {
      recursive: true,
      filter: (file) => !file.endsWith('admin-token'),
    });
  const secrets = await loadSecrets(path.join(dir, 'secrets'));
  const mongo = layout === 'streams' ? startup.use(await startTestMongo()) : undefined;
  const database = mongo && { mongo, name: mongo.freshDatabase() };
  const layoutEnv = database && { ...STREAMS_ENV, ...buildStoreEnv(database.mongo, database.name) };
  let preparing: Promise<void> | undefined;
  const prepareNats = async (url: string) => {
    await provision(layout, url, secrets);
    if (layout === 'streams') await createKeyringStream(dir, url, secrets);
  };
  const stack = startup.use(
    await startStack({
      dir,
      report() {},
      syncAlways: false,
      exchangePort: 0,
      async env({ nats }) {
        preparing ??= prepareNats(nats.url);
        await preparing;
        return { ...COMMON_ENV, ...layoutEnv };
      },
    }),
  );
  const { nats, exchange = assert.fail('no exchange'), redis, kms, api, sink, hooks } = stack;
  const [merger = assert.fail('no merger')] = stack.mergers;
  const parts = { nats, exchange, redis, kms, api, merger, sink, hooks };
  const resources = startup.move();
  return {
    stack,
    parts,
    database,
    resources,
    api: createApiClient(api.url, secrets.adminToken),
    health: createHealthClient(api.url, secrets.adminToken),
    async stop(names: readonly (keyof typeof parts)[]): Promise<void> {
      for (const name of names.toReversed()) await parts[name].kill('SIGTERM');
    },
    /** Starts parts in the given order, and returns the last words of those that refuse. */
    async start(names: readonly (keyof typeof parts)[]): Promise<string[]> {
      const refusals: string[] = [];
      for (const name of names) {
        await parts[name].restart().catch((error: Error) => refusals.push(error.message));
        // Both `colonnade start` and `deploy apply` create any stream that is missing.
        if (name === 'nats') await provision(layout, nats.url, secrets);
      }
      return refusals;
    },
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}

async function provision(layout: Layout, url: string, secrets: InstallationSecrets): Promise<void> {
  await using bus = await connectBus({
    servers: url,
    user: 'provisioner',
    nkeySeed: secrets.busNkeys.provisioner.seed,
    name: 'provisioner',
    logger: { info() {}, warn() {}, error() {} },
  });
  await bus.provisionStreams({
    maxSharedFilesBytes: 2 * MIB,
    ...(layout === 'streams' && { kmsState: true, maxHookHistoryBytes: 64 * MIB }),
  });
}

async function createKeyringStream(dir: string, url: string, secrets: InstallationSecrets): Promise<void> {
  const env = {
    NATS_URL: url,
    NATS_NKEY_SEED_FILE: secrets.busNkeyFiles['crypto-kms'],
    KMS_ROOT_KEY_FILE: secrets.rootKeyFile,
    KMS_STATE_DIR: path.join(dir, 'kms'),
  };
  await runCommand(process.execPath, [getProgramPath('kms-state'), 'new'], { env });
}
