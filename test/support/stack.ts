import {
  type ApiClient,
  type BridgeClient,
  connectBridge,
  createApiClient,
  createMasterRedisUser,
  type MasterCredentials,
  registerMaster,
  type Stack,
  type StackOptions,
  startStack,
} from '@colonnade/embedded';
import { fromPlain, toPlain, type Value } from '@colonnade/value';
import { tempDir } from './temp.ts';

export type TestStack = AsyncDisposable & {
  stack: Stack;
  api: ApiClient;
  /** Registers a master and gives it access to Redis. */
  addMaster(id: string, envs?: readonly string[]): Promise<MasterCredentials>;
  /** Connects to the bridge as a master. The connection is closed with the stack. */
  bridge(credentials: MasterCredentials): BridgeClient;
};

/** Starts a full installation for one test file, in its own folder. */
export async function startTestStack(
  options: Pick<
    StackOptions,
    | 'mergers'
    | 'maxSharedFilesBytes'
    | 'httpPort'
    | 'exchangePort'
    | 'env'
    | 'syncAlways'
    | 'auditPolicyFile'
    | 'auditWebhookFile'
  > = {},
): Promise<TestStack> {
  const resources = new AsyncDisposableStack();
  try {
    const dir = resources.use(await tempDir('stack'));
    const stack = resources.use(
      await startStack({ dir: dir.path, report: () => {}, syncAlways: false, ...options }),
    );
    const api = createApiClient(stack.api.url, stack.secrets.adminToken);
    return {
      stack,
      api,
      async addMaster(id, envs = []) {
        const credentials = await registerMaster(api, id, envs);
        await createMasterRedisUser(stack.redis, credentials);
        return credentials;
      },
      bridge: (credentials) =>
        resources.use(
          connectBridge({
            host: stack.redis.host,
            port: stack.redis.port,
            username: credentials.redisUser,
            password: credentials.redisPassword,
            master: credentials.master,
            token: credentials.token,
          }),
        ),
      [Symbol.asyncDispose]: () => resources.disposeAsync(),
    };
  } catch (error) {
    await resources.disposeAsync();
    throw error;
  }
}

/** Helpers that write through the API as an operator would. Each returns the API's response. */
export function createEstateWriter(api: ApiClient) {
  const toRecord = (value: Value | undefined) => toPlain(value ?? null) as Record<string, unknown>;
  return {
    async collection(id: string, parentId?: string) {
      const body = { id, name: id, ...(parentId === undefined ? {} : { parent_id: parentId }) };
      return toRecord((await api.call('POST', '/collections', fromPlain(body))).value);
    },
    async moveCollection(id: string, parentId: string | null) {
      const etag = (await api.call('GET', `/collections/${id}`)).headers.get('etag') ?? '';
      const body = fromPlain({ parent_id: parentId });
      return toRecord((await api.call('PATCH', `/collections/${id}`, body, { 'if-match': etag })).value);
    },
    async minion(master: string, id: string, collections: readonly string[]) {
      const path = `/masters/${master}/minions/${encodeURIComponent(id)}`;
      const current = await api.send('GET', path);
      const condition: Record<string, string> =
        current.status === 200 ? { 'if-match': current.headers.get('etag') ?? '' } : { 'if-none-match': '*' };
      return toRecord(
        (await api.call('PUT', path, fromPlain({ collections: [...collections] }), condition)).value,
      );
    },
    async pillar(target: Record<string, string>, name: string, value: Value, isSecret = false) {
      const body = { ...target, name, value, is_secret: isSecret };
      return toRecord((await api.call('POST', '/pillars', body)).value) as {
        pid: string;
        etag: string;
        pillarenv: string;
      };
    },
    async update(pid: string, value: Value) {
      const etag = (await api.call('GET', `/pillars/${pid}`)).headers.get('etag') ?? '';
      return toRecord((await api.call('PUT', `/pillars/${pid}`, { value }, { 'if-match': etag })).value);
    },
    async remove(pid: string, query = '') {
      const etag = (await api.call('GET', `/pillars/${pid}`)).headers.get('etag') ?? '';
      await api.call('DELETE', `/pillars/${pid}${query}`, undefined, { 'if-match': etag });
    },
  };
}
