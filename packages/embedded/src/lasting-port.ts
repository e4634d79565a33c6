import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';
import { freePort, reserve } from './servers/free-port.ts';
import { type HeldPort, holdPort } from './servers/hold-port.ts';
import type { Report } from './servers/tools.ts';

const NAMES = { api: 'pillar-api', redis: 'Redis', nats: 'NATS', exchange: 'the exchange' } as const;

type Part = keyof typeof NAMES;
type Ports<Port> = Record<Exclude<Part, 'exchange'>, Port> & { exchange?: Port | undefined };

/**
 * Reserves the components' ports before anything starts. A previous port is reused if it is free, because it is part of
 * the identity issuer URL, or of the configuration of Salt masters and outside services.
 * @param dir the installation's folder
 * @param wanted each component's port, or 0 for the previous port or any free one
 * @throws ColonnadeError `unavailable` if another process is using a requested port
 */
export async function holdLastingPorts(
  dir: string,
  wanted: Ports<number>,
  report: Report,
): Promise<Ports<HeldPort> & AsyncDisposable> {
  await using owned = new AsyncDisposableStack();
  const held: Partial<Record<Part, HeldPort>> = {};
  // Requested ports come first, so that another component's previous port cannot take one.
  const parts = (Object.keys(NAMES) as Part[]).filter((part) => wanted[part] !== undefined);
  for (const part of parts.sort((a, b) => Number(wanted[a] === 0) - Number(wanted[b] === 0))) {
    const file = path.join(dir, `${part}-port`);
    const port = wanted[part];
    const one = owned.use(await (port ? holdRequested(part, port) : holdLastOrFree(part, file, report)));
    await reserve(one.port);
    await writeFile(file, `${one.port}\n`);
    held[part] = one;
  }
  const all = owned.move();
  return { ...(held as Ports<HeldPort>), [Symbol.asyncDispose]: () => all.disposeAsync() };
}

/** Frees a held port for the server that is about to listen on it. */
export async function releasePort(held: HeldPort): Promise<number> {
  await held[Symbol.asyncDispose]();
  return held.port;
}

async function holdRequested(part: Part, port: number): Promise<HeldPort> {
  return await holdPort(port).catch((cause: Error) => {
    const why = `${NAMES[part]} cannot listen on port ${port}: ${cause.message}. Choose another port, or 0 for any free port`;
    throw new ColonnadeError('unavailable', why, { cause });
  });
}

async function holdLastOrFree(part: Part, file: string, report: Report): Promise<HeldPort> {
  const last = Number(await readFile(file, 'utf8').catch(() => '0'));
  const held = last > 0 ? await holdPort(last).catch(() => undefined) : undefined;
  if (held !== undefined) return held;
  const other = await holdPort(await freePort());
  if (last > 0)
    report(`port ${last} is in use, so ${NAMES[part]} moves to ${other.port}; update its clients`);
  return other;
}
