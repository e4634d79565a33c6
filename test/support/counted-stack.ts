// Checks what a lone caller waits for, without measuring time. While the call runs, only the expected requests are
// answered, so a call that needs any other one cannot succeed, and background work makes no difference.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { startTestStack, type TestStack } from './stack.ts';

export type CountedStack = TestStack & {
  /** The port on which a master must reach Redis for its requests to count. */
  redisPort: number;
  /**
   * Makes the call once to warm up, and then asserts that it waits for exactly these steps, in any order:
   * `redis COMMAND`, `nats SUBJECT`, `sync SUBJECT` for a message that a stream stores, and `sync store` for a commit.
   * It doesn't see a service's own files, or a new kind of request that the caller can give up on and still succeed.
   * @param call must throw if it fails, and may be made several times
   */
  assertWaitsFor(steps: readonly string[], call: () => Promise<unknown>): Promise<void>;
};

/** The first message in a client's bytes, and its step if it is a request. Undefined until all of it has arrived. */
type ReadMessage = (bytes: string) => { length: number; step?: string | undefined } | undefined;
type Trial = { unmade: string[]; withheld: string[]; ended: PromiseWithResolvers<void> };

const COMMIT = 'sync store';
/** Background work can commit during a call, or use up a step. A step that was added fails every attempt. */
const PAUSES_MS = [0, 100, 300, 1000, 3000];

/** Starts an installation on SQLite whose services reach NATS and Redis through proxies. */
export async function startCountedStack(): Promise<CountedStack> {
  await using startup = new AsyncDisposableStack();
  let trial: Trial | undefined;
  /** Returns a promise for the end of the call if the step must wait until then. */
  const withhold = (step: string | undefined) => {
    if (trial === undefined || step === undefined) return undefined;
    const index = trial.unmade.indexOf(step);
    if (index >= 0) return void trial.unmade.splice(index, 1);
    trial.withheld.push(step);
    return trial.ended.promise;
  };
  const proxies = startup.use(new AsyncDisposableStack());
  const openNatsProxy = (port: number) =>
    openProxy(proxies, port, readNatsMessage, (message, step, server) => {
      const send = () => server.write(message, 'latin1');
      if (withhold(step)?.then(send) === undefined) send();
    });
  // Redis answers in order, so holding a command back would also stop the replies that a merger stores after it.
  const openRedisProxy = (port: number) =>
    openProxy(proxies, port, readRedisCommand, (message, step, server) => {
      if (withhold(step)?.then(() => server.resume())) server.pause();
      server.write(message, 'latin1');
    });
  const world = startup.use(
    await startTestStack({
      env: async ({ name, nats, redis }) => ({
        NATS_URL: `nats://127.0.0.1:${await openNatsProxy(nats.port)}`,
        ...(name === 'pillar-merger' && {
          REDIS_URL: `redis://127.0.0.1:${await openRedisProxy(redis.port)}`,
        }),
      }),
    }),
  );

  async function findDifference(steps: readonly string[], call: () => Promise<unknown>) {
    const unmade = steps.filter((step) => step !== COMMIT);
    const expectedCommits = steps.length - unmade.length;
    const current: Trial = { unmade, withheld: [], ended: Promise.withResolvers() };
    const commitsBefore = await countCommits(world.stack.storePath);
    trial = current;
    try {
      await call();
      const commits = (await countCommits(world.stack.storePath)) - commitsBefore;
      const repeated = current.withheld.filter((step) => steps.includes(step));
      if (repeated.length > 0) return `the call made more of: ${repeated.join(', ')}`;
      if (unmade.length > 0) return `the call did without: ${unmade.join(', ')}`;
      return commits === expectedCommits ? undefined : `${commits} commits instead of ${expectedCommits}`;
    } catch (error) {
      return `the call may need one of: ${[...new Set(current.withheld)].join(', ')}\n${error}`;
    } finally {
      trial = undefined;
      current.ended.resolve();
    }
  }

  const redisPort = await openRedisProxy(world.stack.redis.port);
  const resources = startup.move();
  return {
    ...world,
    redisPort,
    async assertWaitsFor(steps, call) {
      await call();
      const differences = new Set<string>();
      for (const pauseMs of PAUSES_MS) {
        await delay(pauseMs);
        const difference = await findDifference(steps, call);
        if (difference === undefined) return;
        differences.add(difference);
      }
      assert.fail([...differences].join('\n'));
    },
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}

/** The header of SQLite's WAL index counts transactions, in its third 32-bit field. */
async function countCommits(storePath: string): Promise<number> {
  return (await readFile(`${storePath}-shm`)).readUInt32LE(8);
}

/** Returns the proxy's port. `forward` gets each of a client's messages, and must write it to the server. */
async function openProxy(
  owner: AsyncDisposableStack,
  targetPort: number,
  readMessage: ReadMessage,
  forward: (message: string, step: string | undefined, server: Socket) => void,
): Promise<number> {
  const proxy = createServer({ noDelay: true }, (client) => {
    const server = connect({ host: '127.0.0.1', port: targetPort, noDelay: true });
    server.on('error', () => {}).on('close', () => client.destroy());
    client.on('error', () => {}).on('close', () => server.end());
    server.on('data', (chunk) => client.write(chunk));
    let bytes = '';
    client.setEncoding('latin1').on('data', (chunk) => {
      bytes += chunk;
      for (let next = readMessage(bytes); next && next.length <= bytes.length; next = readMessage(bytes)) {
        forward(bytes.slice(0, next.length), next.step, server);
        bytes = bytes.slice(next.length);
      }
    });
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  owner.defer(() => void proxy.close());
  return (proxy.address() as AddressInfo).port;
}

const readNatsMessage: ReadMessage = (bytes) => {
  const bodyStart = bytes.indexOf('\r\n') + 2;
  if (bodyStart < 2) return undefined;
  const [verb, subject, ...rest] = bytes.slice(0, bodyStart).trim().split(' ');
  if (verb !== 'PUB' && verb !== 'HPUB') return { length: bodyStart };
  const length = bodyStart + Number(rest.pop()) + 2;
  const headers = verb === 'HPUB' ? bytes.slice(bodyStart, bodyStart + Number(rest.pop())) : '';
  const wantsReply = rest.length > 0;
  const kind = headers.includes('Nats-Msg-Id') ? 'sync' : 'nats';
  return { length, step: wantsReply ? `${kind} ${subject}` : undefined };
};

const readRedisCommand: ReadMessage = (bytes) => {
  const header = /[*$](\d+)\r\n/uy;
  const count = header.exec(bytes)?.[1];
  if (count === undefined) return undefined;
  const words: string[] = [];
  while (words.length < Number(count)) {
    const size = header.exec(bytes)?.[1];
    if (size === undefined) return undefined;
    words.push(bytes.slice(header.lastIndex, header.lastIndex + Number(size)));
    header.lastIndex += Number(size) + 2;
  }
  const command = words[0]?.toUpperCase();
  const step = command === 'FCALL' ? `redis FCALL ${words[1]}` : `redis ${command}`;
  // A merger is already waiting in this command when a request arrives.
  return { length: header.lastIndex, step: command === 'XREADGROUP' ? undefined : step };
};
