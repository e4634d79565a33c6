import { Worker } from 'node:worker_threads';
import { ColonnadeError } from '@colonnade/contracts';
import type { KEY_PAIR_GENERATORS } from './key-pairs.ts';

type Generators = typeof KEY_PAIR_GENERATORS;
export type KeyWorkerRequest = { id: number; kind: keyof Generators; asked: unknown };
export type KeyWorkerReply = { id: number; made?: unknown; error?: unknown };

export type KeyGenerationThread = AsyncDisposable & {
  /** @throws ColonnadeError `internal` */
  generate<Kind extends keyof Generators>(
    kind: Kind,
    params: Parameters<Generators[Kind]>[0],
  ): Promise<Awaited<ReturnType<Generators[Kind]>>>;
};

/**
 * Manages the worker thread (worker.ts). The thread starts on first use, so most installations never load its
 * libraries.
 */
export function createKeyGenerationThread(): KeyGenerationThread {
  const pendingReplies = new Map<number, (reply: KeyWorkerReply) => void>();
  let worker: Worker | undefined;
  let lastId = 0;

  const start = (): Worker => {
    const newWorker = new Worker(new URL('./worker.ts', import.meta.url));
    let error: unknown;
    newWorker.on('message', (reply: KeyWorkerReply) => pendingReplies.get(reply.id)?.(reply));
    newWorker.on('error', (workerError) => {
      error = workerError;
    });
    newWorker.on('exit', () => {
      worker = undefined;
      for (const [id, resolve] of pendingReplies) resolve({ id, error });
    });
    return newWorker;
  };
  return {
    async generate(kind, params) {
      const id = ++lastId;
      worker ??= start();
      worker.postMessage({ id, kind, asked: params } satisfies KeyWorkerRequest);
      const { made, error } = await new Promise<KeyWorkerReply>((resolve) => pendingReplies.set(id, resolve));
      pendingReplies.delete(id);
      if (made === undefined)
        throw new ColonnadeError('internal', 'a key pair could not be generated', { cause: error });
      return made as never;
    },
    [Symbol.asyncDispose]: async () => void (await worker?.terminate()),
  };
}
