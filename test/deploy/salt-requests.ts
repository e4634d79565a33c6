import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { prepareSalt } from '@colonnade/test-support/compile-pillar';
import { type Operator, readMasterConfig } from './operator.ts';

export type SaltRequestResult = { askedMs: number; atMs: number; password: string | null; errors: string[] };

/** Has a real Salt request a secret every second, until `stop` is called. */
export async function startSaltRequests(operator: Operator, master = 'salt-east', overrides: object = {}) {
  const config = { ...(await readMasterConfig(operator, master)), ...overrides };
  const { python, options } = await prepareSalt(operator.resolvePath(`asking-${master}`), config);
  const workers = path.join(import.meta.dirname, 'salt_workers.py');
  const salt = spawn('env', [...operator.commandPrefix, python, workers, 'web-1'], {
    ...options,
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  const closed = once(salt, 'close');
  const results: SaltRequestResult[] = [];
  createInterface(salt.stdout).on('line', (line) => results.push(JSON.parse(line)));
  return {
    results: results as readonly SaltRequestResult[],
    /** Waits for each worker's last request. */
    async stop(): Promise<void> {
      salt.stdin.end();
      assert.deepEqual(await closed, [0, null]);
    },
  };
}
