import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import { text as readText } from 'node:stream/consumers';
import { sendHttpRequest } from '@colonnade/api-client';
import type { BusUser } from '@colonnade/contracts';
import { getProgramPath, listV8Options, type ProgramName } from '@colonnade/service-kit/programs';
import { startChild } from './servers/child.ts';
import { findFreePort } from './servers/free-port.ts';
import { createRestartableServer, type RunningServer, waitUntilReady } from './servers/supervise.ts';
import type { ReportProgress } from './servers/tools.ts';

type ServiceName = BusUser & ProgramName;

/** A service running as a child process. It keeps its environment and port across restarts. */
export type ServiceProcess = RunningServer & { readonly name: ServiceName; readonly url: string };

export type ServiceOptions = {
  name: ServiceName;
  /** Overrides the entry point, in order to run another version of the service. */
  main?: string | undefined;
  /** The service's environment. Only PATH, NODE_COMPILE_CACHE and the OTEL_ variables are inherited. */
  env: Readonly<Record<string, string>>;
  /** The name of the variable that sets the port, so that the service restarts at the same address. */
  portVariable: string;
  logFile: string;
  /** Receives progress messages if the service is slow to start. */
  report?: ReportProgress;
};

/** Starts a service and waits for its ready line. @throws ColonnadeError `unavailable` with the end of its log */
export async function startService(options: ServiceOptions): Promise<ServiceProcess> {
  const { name, logFile, portVariable } = options;
  const port = String(Number(options.env[portVariable]) || (await findFreePort()));
  const launch = async () => {
    const logOffset = await stat(logFile).then(
      (stats) => stats.size,
      () => 0,
    );
    const child = await startChild({
      command: process.execPath,
      args: [...listV8Options(name), options.main ?? getProgramPath(name)],
      logFile,
      env: { ...getInheritedEnv(), ...options.env, [portVariable]: port },
    });
    // At log levels above `info`, a service does not log its ready line.
    const isQuiet = ['warn', 'error', 'fatal', 'silent'].includes(options.env.LOG_LEVEL ?? '');
    const probe = () =>
      isQuiet ? probeHealth(`http://127.0.0.1:${port}`) : readReadyUrl(logFile, logOffset);
    const url = await waitUntilReady(name, child, logFile, probe, options);
    return { child, url };
  };
  const first = await launch();
  const server = createRestartableServer(first.child, logFile, async () => (await launch()).child);
  return Object.defineProperties(server, {
    name: { value: name, enumerable: true },
    url: { value: first.url, enumerable: true },
  }) as ServiceProcess;
}

function getInheritedEnv(): Record<string, string> {
  const entries = Object.entries(process.env).filter(([name]) =>
    /^(?:PATH|NODE_COMPILE_CACHE|OTEL_.+)$/u.test(name),
  );
  return Object.fromEntries(entries) as Record<string, string>;
}

async function probeHealth(url: string): Promise<string | undefined> {
  const response = await sendHttpRequest(`${url}/healthz`).catch(() => undefined);
  await response?.bytes().catch(() => undefined);
  return response?.ok ? url : undefined;
}

/** Returns the URL from the ready line after byte `offset` of the log, or undefined if there is no such line yet. */
async function readReadyUrl(logFile: string, offset: number): Promise<string | undefined> {
  const text = await readText(createReadStream(logFile, { start: offset }));
  for (const line of text.split('\n')) {
    if (!line.includes('"msg":"ready"')) continue;
    const match = /"url":"([^"]+)"/u.exec(line);
    if (match?.[1] !== undefined) return match[1];
  }
  return undefined;
}
