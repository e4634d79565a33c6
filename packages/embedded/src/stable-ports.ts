import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';
import { findFreePort, reservePort } from './servers/free-port.ts';
import { type HeldPort, holdPort } from './servers/hold-port.ts';
import type { ReportProgress } from './servers/tools.ts';

const DISPLAY_NAMES = { api: 'pillar-api', redis: 'Redis', nats: 'NATS', exchange: 'the exchange' } as const;

type Part = keyof typeof DISPLAY_NAMES;
type Ports<Port> = Record<Exclude<Part, 'exchange'>, Port> & { exchange?: Port | undefined };

/**
 * Reserves the components' ports before anything starts. A previous port is reused if it is free, because it is part of
 * the identity issuer URL, or of the configuration of Salt masters and outside services.
 * @param dir the installation's folder
 * @param requestedPorts each component's port, or 0 for the previous port or any free one
 * @throws ColonnadeError `unavailable` if another process is using a requested port
 */
export async function holdStablePorts(
  dir: string,
  requestedPorts: Ports<number>,
  report: ReportProgress,
): Promise<Ports<HeldPort> & AsyncDisposable> {
  await using stack = new AsyncDisposableStack();
  const heldPorts: Partial<Record<Part, HeldPort>> = {};
  // Requested ports come first, so that another component's previous port cannot take one.
  const parts = (Object.keys(DISPLAY_NAMES) as Part[]).filter((part) => requestedPorts[part] !== undefined);
  for (const part of parts.sort(
    (a, b) => Number(requestedPorts[a] === 0) - Number(requestedPorts[b] === 0),
  )) {
    const file = path.join(dir, `${part}-port`);
    const port = requestedPorts[part];
    const heldPort = stack.use(
      await (port ? holdRequested(part, port) : holdPreviousOrFree(part, file, report)),
    );
    await reservePort(heldPort.port);
    await writeFile(file, `${heldPort.port}\n`);
    heldPorts[part] = heldPort;
  }
  const resources = stack.move();
  return { ...(heldPorts as Ports<HeldPort>), [Symbol.asyncDispose]: () => resources.disposeAsync() };
}

/** Frees a held port for the server that is about to listen on it. */
export async function releasePort(heldPort: HeldPort): Promise<number> {
  await heldPort[Symbol.asyncDispose]();
  return heldPort.port;
}

async function holdRequested(part: Part, port: number): Promise<HeldPort> {
  return await holdPort(port).catch((cause: Error) => {
    const reason = `${DISPLAY_NAMES[part]} cannot listen on port ${port}: ${cause.message}. Choose another port, or 0 for any free port`;
    throw new ColonnadeError('unavailable', reason, { cause });
  });
}

async function holdPreviousOrFree(part: Part, file: string, report: ReportProgress): Promise<HeldPort> {
  const previousPort = Number(await readFile(file, 'utf8').catch(() => '0'));
  const heldPort = previousPort > 0 ? await holdPort(previousPort).catch(() => undefined) : undefined;
  if (heldPort !== undefined) return heldPort;
  const fallback = await holdPort(await findFreePort());
  if (previousPort > 0)
    report(
      `port ${previousPort} is in use, so ${DISPLAY_NAMES[part]} moves to ${fallback.port}; update its clients`,
    );
  return fallback;
}
