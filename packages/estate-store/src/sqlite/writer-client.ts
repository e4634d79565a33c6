import { ColonnadeError } from '@colonnade/contracts';
import type { WriterJobKind, WriterJobs, WriterOptions } from './protocol.ts';
import { startWriterThread, type WriterThread } from './writer-thread.ts';

/** The caller's side of the writer. */
export type WriterClient = {
  /** Resolves after the commit. Rejects with `unavailable` if the writer stopped before it could answer. */
  send<K extends WriterJobKind>(kind: K, request: WriterJobs[K]['ask']): Promise<WriterJobs[K]['answer']>;
  /** Waits for the queued jobs to finish, then stops the thread. */
  close(): Promise<void>;
};

/**
 * Starts the writer, and resolves once the file is open and migrated. If the thread dies, the next job starts a new
 * one.
 * @throws ColonnadeError if the file cannot be opened
 */
export async function startWriter(options: WriterOptions): Promise<WriterClient> {
  let thread: WriterThread = await startWriterThread(options);
  let restarting: Promise<WriterThread> | undefined;
  let isClosed = false;

  const restart = async () => {
    try {
      thread = await startWriterThread({ ...options, newIncarnation: false });
      return thread;
    } finally {
      restarting = undefined;
    }
  };
  return {
    async send(kind, request) {
      if (isClosed) throw new ColonnadeError('unavailable', 'the estate store is closed');
      if (!thread.hasEnded) return thread.send(kind, request);
      restarting ??= restart();
      return (await restarting).send(kind, request);
    },
    async close() {
      isClosed = true;
      await restarting?.catch(() => undefined);
      await thread.close();
    },
  };
}
