import { readFile } from 'node:fs/promises';
import { type ServiceProcess, startService } from '@colonnade/embedded';

type Env = Readonly<Record<string, string>>;

/** Returns a function that starts another instance with the settings of `first`. Works on Linux only. */
export async function createInstanceStarter(
  resources: AsyncDisposableStack,
  first: ServiceProcess,
): Promise<(envOverrides: Env) => Promise<ServiceProcess>> {
  const { name, pid } = first;
  const variables = (await readFile(`/proc/${pid}/environ`, 'utf8')).split('\0').filter(Boolean);
  const inherited = Object.fromEntries(variables.map((variable) => variable.split(/=(.*)/su)));
  const portVariable = name === 'pillar-api' ? 'HTTP_PORT' : 'OPS_PORT';
  let startedCount = 0;
  return async (envOverrides) => {
    const env = { ...inherited, ...envOverrides, [portVariable]: '0' };
    return resources.use(
      await startService({ name, portVariable, logFile: `${first.logFile}.${++startedCount}`, env }),
    );
  };
}

export async function startExtraInstances(
  resources: AsyncDisposableStack,
  first: ServiceProcess,
  count: number,
  envOverrides: Env = {},
): Promise<ServiceProcess[]> {
  const start = await createInstanceStarter(resources, first);
  return await Array.fromAsync({ length: count }, () => start(envOverrides));
}
