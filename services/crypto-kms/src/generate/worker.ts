// Generates key pairs and certificates off the main thread. Each takes several milliseconds, which would otherwise
// delay merges.
import { parentPort } from 'node:worker_threads';
import { KEY_PAIRS } from './key-pairs.ts';
import type { Reply, WorkerRequest } from './thread.ts';

parentPort?.on('message', async ({ id, kind, asked }: WorkerRequest) => {
  const reply: Reply = await KEY_PAIRS[kind](asked as never).then(
    (result) => ({ id, made: result }),
    (error: unknown) => ({ id, error }),
  );
  parentPort?.postMessage(reply);
});
