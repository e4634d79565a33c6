import { randomBytes } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { type Child, startChild, waitUntilReady } from '@colonnade/embedded/servers';
import { startTestNats, startTestRedis } from '@colonnade/test-support/servers';
import { tempDir } from '@colonnade/test-support/temp';
import { Redis } from 'ioredis';
import { encryptEnvelope, parseKek } from './envelope.ts';

export type MergeBaseline = AsyncDisposable & {
  request(): Promise<void>;
  pids: Readonly<Record<string, number>>;
};

/** The size of a real bridge request, including its token. */
const REQUEST_BYTES = 900;
const SECRETS = 5;

/**
 * Starts the baseline for a merge: two processes that do one Redis Streams echo, one NATS echo and five decryptions
 * with node:crypto. It does no authorization, validation, storage or merging.
 * @param recorded makes each request also wait for one synced publish, the minimum cost of an audit record
 * @param mongoUrl makes each request also wait for one read from this replica set
 */
export async function startMergeBaseline(
  replyBytes: number,
  { recorded = false, mongoUrl }: { recorded?: boolean; mongoUrl?: string | undefined } = {},
): Promise<MergeBaseline> {
  const resources = new AsyncDisposableStack();
  try {
    const dir = resources.use(await tempDir('floor')).path;
    const nats = resources.use(
      await startTestNats({
        configText: `max_payload: 4194304\n${recorded ? 'jetstream { sync_interval: always }\n' : ''}`,
      }),
    );
    const redis = resources.use(await startTestRedis());
    const redisUrl = `redis://${redis.adminUser}:${redis.adminPassword}@${redis.host}:${redis.port}`;
    const kekText = randomBytes(32).toString('base64');
    const kek = parseKek(kekText);
    const envelopes = Array.from({ length: SECRETS }, (_, i) =>
      encryptEnvelope(kek, `aad-${i}`, `"secret number ${i}"`),
    );
    const env = {
      FLOOR_NATS: nats.url,
      FLOOR_REDIS: redisUrl,
      FLOOR_KEK: kekText,
      FLOOR_RECORDED: String(recorded),
      FLOOR_ENVELOPES: JSON.stringify(envelopes),
      FLOOR_REPLY_BYTES: String(replyBytes),
      ...(mongoUrl === undefined ? {} : { FLOOR_MONGO: mongoUrl }),
    };
    const kms = resources.use(await startEchoProcess(dir, 'echo-kms', env));
    const merger = resources.use(await startEchoProcess(dir, 'echo-merger', env));
    const connectRedis = () => {
      const client = new Redis(redisUrl, { protocol: 2, disableClientInfo: true });
      resources.defer(() => client.disconnect());
      return client;
    };
    const commands = connectRedis();
    const idle: Redis[] = [];
    const request = 'x'.repeat(REQUEST_BYTES);
    return {
      pids: { client: process.pid, kms: kms.pid, merger: merger.pid, nats: nats.pid, redis: redis.pid },
      async request() {
        const id = await commands.xadd('floor:req', '*', 'data', request);
        const redis = idle.pop() ?? connectRedis();
        const popped = await redis.blpop(`floor:rep:${id}`, 10);
        idle.push(redis);
        if (JSON.parse(popped?.[1] ?? 'null')?.id !== id) throw new Error('the baseline did not respond');
      },
      [Symbol.asyncDispose]: () => resources.disposeAsync(),
    };
  } catch (error) {
    await resources.disposeAsync();
    throw error;
  }
}

async function startEchoProcess(dir: string, name: string, env: Record<string, string>): Promise<Child> {
  const logFile = path.join(dir, `${name}.log`);
  const child = await startChild({
    command: process.execPath,
    args: [path.join(import.meta.dirname, `${name}.ts`)],
    logFile,
    env: { PATH: process.env.PATH ?? '', ...env },
  });
  await waitUntilReady(name, child, logFile, async () =>
    (await readFile(logFile, 'utf8')).includes('ready') ? true : undefined,
  );
  return child;
}
