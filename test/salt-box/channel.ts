import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, readFile, rename, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { createInterface } from 'node:readline';
import type { RedisServer } from '@colonnade/embedded/servers';
import { createTestAuthority } from '@colonnade/test-support/certificates';
import { findFreePort } from '@colonnade/test-support/free-port';
import { startTestRedis } from '@colonnade/test-support/servers';
import { tempDir } from '@colonnade/test-support/temp';
import { Redis } from 'ioredis';
import { ensureSaltBoxPython } from './database.ts';

export type PillarQuery = { master: string; minion_id: string; pillarenv?: string };
/** `pillars` is the data that Python received, as JSON. */
export type ChannelReply = { master: string; pillars: string; error: string | null };
export type SaltBoxChannel = Awaited<ReturnType<typeof startSaltBoxChannel>>;

const PASSWORD = 'of-the-mergers';

/**
 * Starts Redis the way Salt.Box does: its certificate doesn't name the address that the mergers use, and its users come
 * from included files. The mergers' user is the one in the manual. `env` enables the mergers' listener.
 */
export async function startSaltBoxChannel() {
  await using startup = new AsyncDisposableStack();
  const dir = startup.use(await tempDir('salt-box-channel')).path;
  const tokensDir = path.join(dir, 'tokens');
  await mkdir(tokensDir);
  const authority = await createTestAuthority(dir, 'salt-box');
  const { certFile, keyFile } = await authority.issue('redis', ['DNS:redis-salt']);
  const port = await findFreePort();
  const adminPassword = 'of-salt-box';
  await writeFile(path.join(dir, '20-colonnade.conf'), `${await readDocumentedUser()}\n`);
  const config = [
    'aclfile ""',
    'user default off',
    `user colonnade-admin on >${adminPassword} +@all ~* &*`,
    `include ${dir}/*.conf`,
    `tls-port ${port}`,
    `tls-cert-file ${certFile}`,
    `tls-key-file ${keyFile}`,
    'tls-auth-clients no',
  ];
  const redis = startup.use(await startTestRedis({ adminPassword, extraConfig: config.join('\n') }));
  const admin = startup.adopt(connectAdmin(redis), (client) => client.disconnect());
  let master = startup.use(await startMaster(redis));
  const resources = startup.move();
  return {
    redis,
    admin,
    tokensDir,
    ask: (...requests: readonly PillarQuery[]) => master.ask(...requests),
    /** FastStream's connections do not survive a restart of Redis. */
    async reconnectMaster() {
      master = resources.use(await startMaster(redis));
    },
    env: {
      SALT_BOX_REDIS_URL: `rediss://localhost:${port}`,
      SALT_BOX_REDIS_CA_FILE: authority.certFile,
      SALT_BOX_REDIS_SERVER_NAME: 'redis-salt',
      SALT_BOX_REDIS_USER: 'colonnade',
      SALT_BOX_REDIS_PASSWORD: PASSWORD,
      SALT_BOX_TOKENS_DIR: tokensDir,
    },
    async putToken(name: string, token: string) {
      await writeFile(path.join(dir, 'new'), `${token}\n`, { mode: 0o600 });
      await rename(path.join(dir, 'new'), path.join(tokensDir, name));
    },
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}

async function readDocumentedUser(): Promise<string> {
  const page = await readFile(path.join(import.meta.dirname, '../../docs/salt/salt-box.md'), 'utf8');
  const [line] = /user colonnade on .*/u.exec(page) ?? assert.fail('the manual has no Redis user');
  return line.replace('PASSWORD', PASSWORD);
}

export function connectAdmin({
  host,
  port,
  adminUser: username,
  adminPassword: password,
}: RedisServer): Redis {
  return new Redis({ host, port, username, password, protocol: 2 }).on('error', () => {});
}

/**
 * Starts FastStream in its own process. `ask` sends its requests concurrently, and returns null for any that gets no
 * reply.
 */
async function startMaster({ host, port, adminUser, adminPassword }: RedisServer) {
  const script = path.join(import.meta.dirname, 'ask.py');
  const child = spawn(await ensureSaltBoxPython(), ['-W', 'ignore::DeprecationWarning', script], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  const closed = once(child, 'close');
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  child.stdin.on('error', () => {}).write(`redis://${adminUser}:${adminPassword}@${host}:${port}\n`);
  const ask = async (...requests: readonly PillarQuery[]): Promise<(ChannelReply | null)[]> => {
    child.stdin.write(`${JSON.stringify(requests)}\n`);
    const { value } = await lines.next();
    return JSON.parse(value ?? assert.fail('the FastStream client has ended'));
  };
  // An empty request waits until the process has started.
  await ask();
  return {
    ask,
    async [Symbol.asyncDispose]() {
      child.kill();
      await closed;
    },
  };
}

/** Records everything that is published from now on. */
export async function spyOnChannel({ redis }: SaltBoxChannel) {
  const spy = connectAdmin(redis);
  const counts = new Map<string, number>();
  const requests: string[] = [];
  spy.on('pmessage', (_pattern: string, channel: string, text: string) => {
    if (channel === 'master_get_pillar_data') requests.push(/"reply_to": ?"([^"]*)"/u.exec(text)?.[1] ?? '');
    else counts.set(channel, (counts.get(channel) ?? 0) + 1);
  });
  await spy.psubscribe('*');
  return {
    /** The reply channel of each request. */
    requests,
    /** Returns the number of replies that each request has received so far. */
    async countReplies(): Promise<number[]> {
      await spy.ping();
      return requests.map((replyTo) => counts.get(replyTo) ?? 0);
    },
    [Symbol.dispose]: () => spy.disconnect(),
  };
}
