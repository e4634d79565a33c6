import { mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { findNatsServer, findRedisServer } from '@colonnade/embedded/servers';
import { findMongod } from '@colonnade/test-support/replica-set';

/**
 * Creates a folder for the PATH of a simulated host or container, with Node.js and the test servers.
 * @param withheld the programs to leave out
 * @returns a map from each mount point to the local folder to mount there
 */
export async function prepareProgramMounts(
  dir: string,
  withheld: readonly string[] = [],
): Promise<Record<string, string>> {
  const quiet = { report: () => {} };
  const programs = [
    process.execPath,
    await findMongod(),
    (await findNatsServer(quiet)).path,
    (await findRedisServer(quiet)).path,
  ];
  const mounts: Record<string, string> = {};
  await mkdir(dir);
  for (const program of programs) {
    const name = path.basename(program);
    const prefix = path.dirname(path.dirname(program));
    if (withheld.includes(name)) continue;
    mounts[`/opt/${name}`] = prefix;
    await writeFile(
      path.join(dir, name),
      `#!/bin/sh\nexec /opt/${name}/${path.relative(prefix, program)} "$@"\n`,
      { mode: 0o755 },
    );
  }
  return mounts;
}
