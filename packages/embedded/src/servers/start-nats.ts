import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { type StopSignal, startChild } from './child.ts';
import { findFreePort } from './free-port.ts';
import { createRestartableServer, type RunningServer, waitUntilReady } from './supervise.ts';
import type { ReportProgress } from './tools.ts';

export type NatsOptions = {
  /** The path returned by `findNatsServer`. */
  binary: string;
  /** Users, permissions and limits. It must not set store_dir, and any address or port in it is overridden. */
  configText: string;
  /** The folder for the configuration file and the log. */
  dir: string;
  /** The folder for JetStream's files. Defaults to a subfolder of `dir`. */
  storeDir?: string;
  /** Defaults to any free port. */
  port?: number;
  /** Receives progress messages if the server is slow to start. */
  report?: ReportProgress;
  /** Defaults to SIGTERM. */
  stopSignal?: StopSignal;
};

export type NatsServer = RunningServer & { readonly url: string; readonly port: number };

/**
 * Starts a nats-server with JetStream on 127.0.0.1. It exits with this process, and keeps its port and store across
 * restarts.
 * @throws ColonnadeError `unavailable` with the end of the log if it fails to start
 */
export async function startNats(options: NatsOptions): Promise<NatsServer> {
  const { dir, configText, storeDir = path.join(dir, 'jetstream') } = options;
  await mkdir(dir, { recursive: true });
  await mkdir(storeDir, { recursive: true, mode: 0o700 });
  // Keep the file private, because a test's configuration may contain a password.
  await writeFile(path.join(dir, 'nats.conf'), configText, { mode: 0o600 });
  const start = (requestedPort: number) => launch(options, storeDir, requestedPort);
  const { child, port, logFile } = await start(options.port || (await findFreePort()));
  const server = createRestartableServer(child, logFile, async () => (await start(port)).child);
  return Object.defineProperties(server, {
    url: { value: `nats://127.0.0.1:${port}`, enumerable: true },
    port: { value: port, enumerable: true },
  }) as NatsServer;
}

async function launch(
  { binary, dir, report, stopSignal }: NatsOptions,
  storeDir: string,
  requestedPort: number,
) {
  const logFile = path.join(dir, 'nats.log');
  const address = ['--addr', '127.0.0.1', '--port', String(requestedPort), '--ports_file_dir', dir];
  const store = ['--jetstream', '--store_dir', storeDir];
  const child = await startChild({
    command: binary,
    args: ['--config', path.join(dir, 'nats.conf'), ...address, ...store],
    logFile,
    stopSignal,
  });
  const portsFile = path.join(dir, `${path.basename(binary)}_${child.pid}.ports`);
  const port = await waitUntilReady('nats-server', child, logFile, () => readPort(portsFile), { report });
  await rm(portsFile, { force: true });
  return { child, port, logFile };
}

/**
 * Reads the port file, which the server writes once it accepts connections. Returns undefined for a partly written
 * file, so that the caller retries.
 */
async function readPort(file: string): Promise<number | undefined> {
  const text = await readFile(file, 'utf8').catch(() => '');
  const match = /"(?:nats|tls):\/\/[^"]*:(\d+)"/.exec(text);
  return match ? Number(match[1]) : undefined;
}
