import { Worker } from 'node:worker_threads';
import { ColonnadeError } from '@colonnade/contracts';
import type { KEY_PAIRS } from './key-pairs.ts';

type Makers = typeof KEY_PAIRS;
export type WorkerRequest = { id: number; kind: keyof Makers; asked: unknown };
export type Reply = { id: number; made?: unknown; error?: unknown };

export type KeyThread = AsyncDisposable & {
  /** @throws ColonnadeError `internal` */
  make<Kind extends keyof Makers>(
    kind: Kind,
    asked: Parameters<Makers[Kind]>[0],
  ): Promise<Awaited<ReturnType<Makers[Kind]>>>;
};

/**
 * Manages the worker thread (worker.ts). The thread starts on first use, so most installations never load its
 * libraries.
 */
export function createKeyThread(): KeyThread {
  const waiting = new Map<number, (reply: Reply) => void>();
  let worker: Worker | undefined;
  let lastId = 0;

  const start = (): Worker => {
    const started = new Worker(new URL('./worker.ts', import.meta.url));
    let error: unknown;
    started.on('message', (reply: Reply) => waiting.get(reply.id)?.(reply));
    started.on('error', (thrown) => {
      error = thrown;
    });
    started.on('exit', () => {
      worker = undefined;
      for (const [id, answer] of waiting) answer({ id, error });
    });
    return started;
  };
  return {
    async make(kind, asked) {
      const id = ++lastId;
      worker ??= start();
      worker.postMessage({ id, kind, asked } satisfies WorkerRequest);
      const { made, error } = await new Promise<Reply>((resolve) => waiting.set(id, resolve));
      waiting.delete(id);
      if (made === undefined)
        throw new ColonnadeError('internal', 'a key pair could not be generated', { cause: error });
      return made as never;
    },
    [Symbol.asyncDispose]: async () => void (await worker?.terminate()),
  };
}
