import { readFile, stat } from 'node:fs/promises';
import type { BusUser } from '@colonnade/contracts';
import { type ProgramName, programOf } from '@colonnade/service-kit/programs';
import { startChild } from './servers/child.ts';
import { freePort } from './servers/free-port.ts';
import { type RunningServer, superviseServer, waitReady } from './servers/supervise.ts';
import type { Report } from './servers/tools.ts';

type ServiceName = BusUser & ProgramName;

/** A service as a child process of its own; a restart keeps its environment and its port. */
export type ServiceProcess = RunningServer & { readonly name: ServiceName; readonly url: string };

export type ServiceOptions = {
  name: ServiceName;
  /** The program, where it is that of another version. */
  main?: string | undefined;
  /** The whole environment, beside PATH and where Node.js keeps compiled code. */
  env: Readonly<Record<string, string>>;
  /** Which variable holds the port, so that a restart comes back at the same address. */
  portVariable: string;
  logFile: string;
  /** Told while the service takes long to start. */
  report?: Report;
};

/** Starts a service and waits for its ready line. @throws ColonnadeError `unavailable` with the end of its log */
export async function startService(options: ServiceOptions): Promise<ServiceProcess> {
  const { name, logFile, portVariable } = options;
  const port = String(Number(options.env[portVariable]) || (await freePort()));
  const launch = async () => {
    const from = await stat(logFile).then(
      (s) => s.size,
      () => 0,
    );
    const child = await startChild({
      command: process.execPath,
      args: [options.main ?? programOf(name)],
      logFile,
      env: { ...launchEnv(), ...options.env, [portVariable]: port },
    });
    // Above the level `info`, a service logs no ready line.
    const isQuiet = ['warn', 'error', 'fatal', 'silent'].includes(options.env.LOG_LEVEL ?? '');
    const probe = () => (isQuiet ? askHealth(`http://127.0.0.1:${port}`) : readReadyUrl(logFile, from));
    const url = await waitReady(name, child, logFile, probe, options);
    return { child, url };
  };
  const first = await launch();
  const server = superviseServer(first.child, logFile, async () => (await launch()).child);
  return Object.defineProperties(server, {
    name: { value: name, enumerable: true },
    url: { value: first.url, enumerable: true },
  }) as ServiceProcess;
}

function launchEnv(): Record<string, string> {
  const passed = Object.entries(process.env).filter(([name]) =>
    /^(?:PATH|NODE_COMPILE_CACHE|OTEL_.+)$/u.test(name),
  );
  return Object.fromEntries(passed) as Record<string, string>;
}

async function askHealth(url: string): Promise<string | undefined> {
  const answer = await fetch(`${url}/healthz`).catch(() => undefined);
  await answer?.body?.cancel();
  return answer?.ok ? url : undefined;
}

/** The URL in the ready line written after `from` bytes of the log; undefined while there is none. */
async function readReadyUrl(logFile: string, from: number): Promise<string | undefined> {
  const text = (await readFile(logFile)).subarray(from).toString('utf8');
  for (const line of text.split('\n')) {
    if (!line.includes('"msg":"ready"')) continue;
    const match = /"url":"([^"]+)"/u.exec(line);
    if (match?.[1] !== undefined) return match[1];
  }
  return undefined;
}
