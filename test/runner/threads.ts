// Every store that a test opens needs a writer thread, and starting one takes longer than most tests do.
import { syncBuiltinESMExports } from 'node:module';
import path from 'node:path';
import threads, {
  MessageChannel,
  type MessagePort,
  type Worker,
  type WorkerOptions,
} from 'node:worker_threads';
import { WORKERS } from '../../scripts/bundle/workers.ts';

/** The bundle of `writer-host.ts`, next to the bundled libraries. */
export const WRITER_HOST = 'writer-host.cjs';

const RealWorker = threads.Worker;
const idleHosts: Worker[] = [];

/**
 * Starts worker threads from their bundles, and gives the writer thread of a closed store to the next one. Stores that
 * are open at the same time never share a thread, and a test that listens for new threads gets real ones.
 */
export function enableWorkerReuse(bundlesDir: string, librariesDir: string): void {
  threads.Worker = new Proxy(RealWorker, {
    construct(_, [file, options]: [string | URL, WorkerOptions?]) {
      const [name] = Object.entries(WORKERS).find(([, source]) => String(file).endsWith(source)) ?? [];
      if (name === undefined) return new RealWorker(file, options);
      if (name === 'writer-worker' && process.listenerCount('worker') === 0)
        return borrowWriter(path.join(librariesDir, WRITER_HOST), options?.workerData);
      return new RealWorker(path.join(bundlesDir, `${name}.cjs`), { ...options, execArgv: [] });
    },
  });
  syncBuiltinESMExports();
}

/**
 * Returns a port that behaves like a new Worker: it carries the same messages, and emits `exit`. A crash of the
 * thread is an uncaught error, so it fails the test.
 */
function borrowWriter(hostFile: string, options: unknown): MessagePort {
  const host = idleHosts.pop() ?? new RealWorker(hostFile, { execArgv: [] });
  const { port1: localPort, port2: workerPort } = new MessageChannel();
  host.unref();
  host.postMessage([workerPort, options], [workerPort]);
  localPort.once('close', () => {
    idleHosts.push(host);
    localPort.emit('exit', 0);
  });
  return localPort;
}
