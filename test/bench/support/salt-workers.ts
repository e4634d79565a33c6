import { spawn } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import { createInterface } from 'node:readline';
import type { MasterCredentials, Stack } from '@colonnade/embedded';
import { ensureVenv, readRequirements } from '@colonnade/test-support/python';
import { BENCH_MINION } from './bench-stack.ts';

const root = path.join(import.meta.dirname, '..', '..', '..');

export type BridgeMode = 'plain' | 'sealed';

export type SaltWorkers = AsyncDisposable & {
  /**
   * Has all workers send requests for `ms` milliseconds. `workersUs` is their own CPU time per request.
   * @throws if a request fails
   */
  runLoad(form: BridgeMode, ms: number): Promise<{ perSecond: number; workersUs: number }>;
};

/**
 * Starts processes that send bridge requests using the Salt module's own code. They reuse their connections and session
 * keys.
 */
export async function startSaltWorkers(
  { redis, secrets }: Stack,
  { master, redisUser, redisPassword, token }: MasterCredentials,
  workers: number,
): Promise<SaltWorkers> {
  const saltRequirements = await readRequirements(path.join(root, 'test/salt/requirements-3008.txt'));
  const cryptography = saltRequirements.filter((line) => line.startsWith('cryptography=='));
  const python = await ensureVenv('cryptography', ['redis==8.2.1', ...cryptography], '3.14');
  const child = spawn(python, [path.join(import.meta.dirname, 'ask_bridge.py')], {
    env: { ...process.env, PYTHONPATH: path.join(root, 'infra/salt'), PYTHONDONTWRITEBYTECODE: '1' },
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  const closed = once(child, 'close');
  const outputLines = createInterface(child.stdout)[Symbol.asyncIterator]();
  const plain = { master, port: redis.port, username: redisUser, password: redisPassword, token };
  const forms = { plain, sealed: { ...plain, bridge_key: secrets.bridgeKey?.publicKey } };
  const send = (command: object) => child.stdin.write(`${JSON.stringify(command)}\n`);
  send({ workers, minion: BENCH_MINION, forms });
  return {
    async runLoad(form, ms) {
      const startedMs = performance.now();
      send({ form, ms });
      const { value, done } = await outputLines.next();
      if (done) throw new Error('the Python workers exited');
      const { calls, processorUs } = JSON.parse(value) as { calls: number; processorUs: number };
      return { perSecond: (1000 * calls) / (performance.now() - startedMs), workersUs: processorUs / calls };
    },
    async [Symbol.asyncDispose]() {
      child.stdin.end();
      await closed;
    },
  };
}
