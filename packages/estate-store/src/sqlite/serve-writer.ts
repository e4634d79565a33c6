import type { MessagePort } from 'node:worker_threads';
import { startJob } from '@colonnade/service-kit/jobs';
import { packError } from './errors.ts';
import type { WriterOptions, WriterReply, WriterRequest } from './protocol.ts';
import { openWriter, type QueuedJob, type Writer } from './writer.ts';

/** The delay between attempts to erase the traces of a purge. */
const SCRUB_RETRY_MS = 5000;

/**
 * The work of the writer thread. It collects incoming jobs, commits them in groups, and answers after each commit. The
 * port is closed after the file.
 */
export function serveWriter(port: MessagePort, options: WriterOptions): void {
  const send = (reply: WriterReply) => port.postMessage(reply);
  let writer: Writer;
  try {
    writer = openWriter(options);
  } catch (error) {
    send({ type: 'failed', error: packError(error) });
    port.close();
    return;
  }
  send({ type: 'ready' });

  const queue: QueuedJob[] = [];
  let closing = false;
  let scheduled = false;
  let isScrubbed = writer.scrub(false);
  const scrubJob = startJob({
    everyMs: SCRUB_RETRY_MS,
    waitsFirst: true,
    when: () => !isScrubbed,
    run() {
      isScrubbed = writer.scrub(true);
    },
  });

  port.on('message', (request: WriterRequest) => {
    if (request === 'close') closing = true;
    else queue.push(request);
    schedule();
  });

  /** Defers the run until the pending messages have been received, so that they share a commit. */
  function schedule(): void {
    if (scheduled) return;
    scheduled = true;
    setImmediate(() => {
      void runQueue();
    });
  }

  /** Runs never overlap. Jobs that arrive during one run are handled by the next. */
  async function runQueue(): Promise<void> {
    if (queue.length > 0) {
      const { replies, rest } = await writer.commitGroup(queue.splice(0));
      queue.unshift(...rest);
      // Scrub before answering, so that a purged value is gone by the time the caller hears about it.
      isScrubbed = writer.scrub(false);
      for (const reply of replies) send(reply);
    }
    scheduled = false;
    if (queue.length > 0) schedule();
    else if (closing) {
      void scrubJob.stop();
      writer.close();
      port.close();
    }
  }
}
