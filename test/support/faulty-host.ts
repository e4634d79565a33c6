import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { replaceFile } from '../../packages/service-kit/src/replace-file.ts';
import { openProxyLink, type ProxyLink } from './proxy-link.ts';
import { waitFor } from './wait-for.ts';

/** Makes some processes behave as if they ran on a half-broken host, without changing anything on this machine. */
export type FaultyHost = AsyncDisposable & {
  /** The variables that put a service on this host. */
  env: Record<string, string>;
  /**
   * Makes the date wrong by this much, until it is set to 0. Each process notices by itself, within a quarter of a
   * second. Its date guard may look only every five seconds, and takes all the steps in between for one.
   */
  setClockAhead(ms: number): Promise<void>;
  /** Advances both the date and the monotonic clock, and runs the jobs that become due. Calls in flight may time out. */
  advanceTime(ms: number): Promise<void>;
  /** The host's date. */
  nowMs(): number;
  /** Returns the links from this host to one kind of server. */
  getLinksTo(kind: string): readonly ProxyLink[];
};

const LONG_WAIT = { limitMs: 90_000, everyMs: 500 };

/** @param servers the ports on 127.0.0.1 of each kind of server whose paths can break */
export async function createFaultyHost(
  dir: string,
  servers: Readonly<Record<string, readonly number[]>>,
): Promise<FaultyHost> {
  const clockFile = path.join(dir, 'faulty-clock');
  await writeFile(clockFile, '0');
  const resources = new AsyncDisposableStack();
  const links = new Map<number, ProxyLink>();
  for (const port of Object.values(servers).flat()) links.set(port, resources.use(await openProxyLink(port)));
  const clock = { skewMs: 0, passedMs: 0 };
  const setClock = (change: Partial<typeof clock>): Promise<void> => {
    const { skewMs, passedMs } = Object.assign(clock, change);
    return replaceFile(clockFile, `${skewMs + passedMs} ${passedMs}`, { mode: 0o600 });
  };
  return {
    env: {
      HOST_NAME: 'faulty',
      NODE_OPTIONS: `--require=${JSON.stringify(path.join(import.meta.dirname, 'faulty-host.cjs'))}`,
      FAULTY_CLOCK_FILE: clockFile,
      FAULTY_DETOURS: JSON.stringify(Object.fromEntries(Array.from(links, ([to, { port }]) => [to, port]))),
    },
    setClockAhead: (skewMs) => setClock({ skewMs }),
    advanceTime: (ms) => setClock({ passedMs: clock.passedMs + ms }),
    nowMs: () => Date.now() + clock.skewMs + clock.passedMs,
    getLinksTo: (kind) => (servers[kind] ?? []).flatMap((port) => links.get(port) ?? []),
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}

/** Writes a file that takes all of a small disk's space. */
export async function fillDisk(file: string): Promise<void> {
  const endless = function* () {
    for (;;) yield Buffer.alloc(2 ** 20);
  };
  await writeFile(file, endless()).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOSPC') throw error;
  });
}

/** @returns the reason that the process gives in `/readyz` */
export function waitUntilOutOfService({ name, url }: { name: string; url: string }): Promise<string> {
  const readReason = async () => {
    const response = await fetch(`${url}/readyz`);
    const { checks } = (await response.json()) as { checks: { name: string; reason?: string }[] };
    return response.ok ? undefined : checks.find((check) => check.name === 'fitness')?.reason;
  };
  return waitFor(`${name} to stand down`, readReason, LONG_WAIT);
}

export async function waitUntilBackInService({ name, url }: { name: string; url: string }): Promise<void> {
  await waitFor(`${name} to be ready`, async () => (await fetch(`${url}/readyz`)).ok, LONG_WAIT);
}
