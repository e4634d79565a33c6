// Generates key pairs and certificates off the main thread. Each takes several milliseconds, which would otherwise
// delay merges.
import { parentPort } from 'node:worker_threads';
import { KEY_PAIR_GENERATORS } from './key-pairs.ts';
import type { KeyWorkerReply, KeyWorkerRequest } from './thread.ts';

parentPort?.on('message', async ({ id, kind, asked }: KeyWorkerRequest) => {
  const reply: KeyWorkerReply = await KEY_PAIR_GENERATORS[kind](asked as never).then(
    (result) => ({ id, made: result }),
    (error: unknown) => ({ id, error }),
  );
  parentPort?.postMessage(reply);
});
