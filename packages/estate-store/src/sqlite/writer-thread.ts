import { Worker } from 'node:worker_threads';
import { ColonnadeError } from '@colonnade/contracts';
import { unpackError } from './errors.ts';
import type {
  WriterJob,
  WriterJobKind,
  WriterJobs,
  WriterOptions,
  WriterReply,
  WriterRequest,
} from './protocol.ts';

/** The worker thread that owns the write connection. */
export type WriterThread = {
  send<K extends WriterJobKind>(kind: K, request: WriterJobs[K]['ask']): Promise<WriterJobs[K]['answer']>;
  /** Waits for the queued jobs to finish, then stops the thread. */
  close(): Promise<void>;
  readonly hasEnded: boolean;
};

type PendingJob = { resolve: (result: never) => void; reject: (error: unknown) => void };

/** The queue limit, which bounds memory use. Further jobs fail with `overloaded`. */
const MAX_QUEUED_JOBS = 4096;

/**
 * Starts a thread, and resolves once the file is open and migrated.
 * @throws ColonnadeError if it cannot be opened
 */
export async function startWriterThread(options: WriterOptions): Promise<WriterThread> {
  const worker = new Worker(new URL('./writer-worker.ts', import.meta.url), { workerData: options });
  const pendingJobs = new Map<number, PendingJob>();
  const started = Promise.withResolvers<void>();
  const exited = Promise.withResolvers<void>();
  let stopError: ColonnadeError | undefined;
  let nextId = 0;

  const handleStop = (cause: unknown) => {
    stopError ??= new ColonnadeError('unavailable', "the estate store's writer has stopped", { cause });
    started.reject(stopError);
    for (const { reject } of pendingJobs.values()) reject(stopError);
    pendingJobs.clear();
  };
  worker.on('message', (reply: WriterReply) => {
    if (reply.type === 'ready') started.resolve();
    else if (reply.type === 'failed') started.reject(unpackError(reply.error));
    else settle(pendingJobs, reply);
  });
  worker.on('error', handleStop);
  worker.on('exit', (code) => {
    handleStop(new Error(`exit code ${code}`));
    exited.resolve();
  });

  try {
    await started.promise;
  } catch (error) {
    await exited.promise;
    throw error;
  }
  const post = (request: WriterRequest) => worker.postMessage(request);
  return {
    async send(kind, ask) {
      if (stopError !== undefined) throw stopError;
      if (pendingJobs.size >= MAX_QUEUED_JOBS) {
        throw new ColonnadeError('overloaded', 'too many writes are waiting for the estate store');
      }
      const { promise, resolve, reject } = Promise.withResolvers<never>();
      const id = nextId++;
      pendingJobs.set(id, { resolve, reject });
      post({ id, job: { kind, ask } as WriterJob });
      return promise;
    },
    async close() {
      post('close');
      await exited.promise;
    },
    get hasEnded() {
      return stopError !== undefined;
    },
  };
}

function settle(
  pendingJobs: Map<number, PendingJob>,
  reply: Extract<WriterReply, { type: 'answer' | 'error' }>,
): void {
  const pendingJob = pendingJobs.get(reply.id);
  pendingJobs.delete(reply.id);
  if (reply.type === 'answer') pendingJob?.resolve(reply.answer as never);
  else pendingJob?.reject(unpackError(reply.error));
}
