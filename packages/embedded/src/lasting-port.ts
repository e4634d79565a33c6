import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';
import { freePort, reserve } from './servers/free-port.ts';
import { type HeldPort, holdPort } from './servers/hold-port.ts';

/**
 * Reserves a component's port before anything starts. The previous port is reused if it is free, because pillar-api's
 * port is part of the identity issuer URL and Redis's port is in the Salt masters' configuration.
 * @param dir the installation's folder
 * @param wanted the port to use, or 0 for the previous port or any free one
 * @throws ColonnadeError `unavailable` if another process is using the requested port
 */
export async function holdLastingPort(dir: string, part: 'api' | 'redis', wanted = 0): Promise<HeldPort> {
  const file = path.join(dir, `${part}-port`);
  const last = Number(await readFile(file, 'utf8').catch(() => '0'));
  const held =
    wanted === 0
      ? await holdLastOrFreePort(last)
      : await holdPort(wanted).catch((cause: Error) => {
          const why = `pillar-api cannot listen on port ${wanted}: ${cause.message}. Choose another port, or 0 for any free port`;
          throw new ColonnadeError('unavailable', why, { cause });
        });
  await reserve(held.port);
  await writeFile(file, `${held.port}\n`);
  return held;
}

async function holdLastOrFreePort(last: number): Promise<HeldPort> {
  const held = last > 0 ? await holdPort(last).catch(() => undefined) : undefined;
  return held ?? (await holdPort(await freePort()));
}
