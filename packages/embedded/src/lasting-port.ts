import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';
import { freePort, reserve } from './servers/free-port.ts';
import { type HeldPort, holdPort } from './servers/hold-port.ts';

/**
 * Takes the port of a part before anything starts. An installation gets the port of its last start again if that is
 * free: the port of pillar-api is in the issuer of identities, and that of Redis in the configuration of Salt masters.
 * @param dir folder of the installation
 * @param wanted 0: the last port, or any free one
 * @throws ColonnadeError `unavailable`: another process has the wanted port
 */
export async function holdLastingPort(dir: string, part: 'api' | 'redis', wanted = 0): Promise<HeldPort> {
  const file = path.join(dir, `${part}-port`);
  const last = Number(await readFile(file, 'utf8').catch(() => '0'));
  const held =
    wanted === 0
      ? await holdLastOrFreePort(last)
      : await holdPort(wanted).catch((cause: Error) => {
          const why = `pillar-api cannot listen on port ${wanted}: ${cause.message}. Choose another one, or 0`;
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
