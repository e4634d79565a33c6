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
  /** Defaults to this process's environment. */
  env?: NodeJS.ProcessEnv;
  /** Defaults to SIGTERM. */
  stopSignal?: StopSignal;
  /** Also serves the monitoring endpoints, on any free port. */
  hasMonitor?: boolean | undefined;
};

export type NatsServer = RunningServer & {
  readonly url: string;
  readonly port: number;
  readonly storeDir: string;
  /** Changes on restart. */
  readonly monitorPort: number | undefined;
};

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
  let current = await start(options.port || (await findFreePort()));
  const { port } = current;
  const server = createRestartableServer(current.child, current.logFile, async () => {
    current = await start(port);
    return current.child;
  });
  return Object.defineProperties(server, {
    url: { value: `nats://127.0.0.1:${port}`, enumerable: true },
    port: { value: port, enumerable: true },
    storeDir: { value: storeDir, enumerable: true },
    monitorPort: { get: () => current.monitorPort, enumerable: true },
  }) as NatsServer;
}

async function launch(
  { binary, dir, env = process.env, report, stopSignal, hasMonitor }: NatsOptions,
  storeDir: string,
  requestedPort: number,
) {
  const logFile = path.join(dir, 'nats.log');
  const address = ['--addr', '127.0.0.1', '--port', String(requestedPort), '--ports_file_dir', dir];
  const store = ['--jetstream', '--store_dir', storeDir];
  const child = await startChild({
    command: binary,
    args: [
      '--config',
      path.join(dir, 'nats.conf'),
      ...address,
      ...store,
      ...(hasMonitor ? ['--http_port', '-1'] : []),
    ],
    env,
    logFile,
    stopSignal,
  });
  const portsFile = path.join(dir, `${path.basename(binary)}_${child.pid}.ports`);
  const ports = await waitUntilReady('nats-server', child, logFile, () => readPorts(portsFile), { report });
  await rm(portsFile, { force: true });
  return { child, ...ports, logFile };
}

/**
 * Reads the port file, which the server writes once it accepts connections. Returns undefined for a partly written
 * file, so that the caller retries.
 */
async function readPorts(
  file: string,
): Promise<{ port: number; monitorPort: number | undefined } | undefined> {
  const text = await readFile(file, 'utf8').catch(() => '');
  const [, port] = /"(?:nats|tls):\/\/[^"]*:(\d+)"/u.exec(text) ?? [];
  const [, monitorPort] = /"http:\/\/[^"]*:(\d+)"/u.exec(text) ?? [];
  if (port === undefined || !text.trimEnd().endsWith('}')) return undefined;
  return { port: Number(port), monitorPort: monitorPort === undefined ? undefined : Number(monitorPort) };
}
