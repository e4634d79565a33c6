import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { findNatsServer, getToolsCacheDir } from '@colonnade/embedded/servers';
import { startHosts } from '../deploy/hosts.ts';
import { skipWithoutSite } from '../deploy/site.ts';
import { testAgainstLastRelease } from './last-release.ts';
import { HOST_STEPS } from './scenario/host.ts';
import type { Shell } from './shell.ts';

async function startHost(shell: Shell, resources: AsyncDisposableStack): Promise<Shell> {
  const { all, ssh } = resources.use(await startHosts());
  await writeFile(path.join(shell.dir, 'colonnade.yaml'), JSON.stringify({ hosts: [all[0].address], ssh }));
  // A drill runs its servers on this machine.
  shell.env.PATH += `:${path.dirname((await findNatsServer({ report() {} })).path)}`;
  shell.env.COLONNADE_CACHE = getToolsCacheDir(process.env);
  return shell;
}

testAgainstLastRelease({ name: 'host', start: startHost, steps: HOST_STEPS }, await skipWithoutSite());
