import { readFile } from 'node:fs/promises';
import { type ServiceProcess, startService } from '@colonnade/embedded';

type Env = Readonly<Record<string, string>>;

/** Returns a function that starts another instance with the settings of `first`. Works on Linux only. */
export async function prepareSiblings(
  owner: AsyncDisposableStack,
  first: ServiceProcess,
): Promise<(changes: Env) => Promise<ServiceProcess>> {
  const { name, pid } = first;
  const variables = (await readFile(`/proc/${pid}/environ`, 'utf8')).split('\0').filter(Boolean);
  const inherited = Object.fromEntries(variables.map((variable) => variable.split(/=(.*)/su)));
  const portVariable = name === 'pillar-api' ? 'HTTP_PORT' : 'OPS_PORT';
  let started = 0;
  return async (changes) => {
    const env = { ...inherited, ...changes, [portVariable]: '0' };
    return owner.use(
      await startService({ name, portVariable, logFile: `${first.logFile}.${++started}`, env }),
    );
  };
}

export async function startSiblings(
  owner: AsyncDisposableStack,
  first: ServiceProcess,
  count: number,
  changes: Env = {},
): Promise<ServiceProcess[]> {
  const start = await prepareSiblings(owner, first);
  return await Array.fromAsync({ length: count }, () => start(changes));
}
