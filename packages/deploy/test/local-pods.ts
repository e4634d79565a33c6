// Runs the scripts of Kubernetes pods as local processes. Pod N of each part listens on 127.0.0.(N+1).
import { execFile } from 'node:child_process';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { promisify } from 'node:util';
import { type Child, findFreePort, startChild } from '@colonnade/embedded/servers';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { type Installation, openInstallation } from '../src/installation.ts';
import { CONFIG_ROOT, type Ports, STATE_ROOT } from '../src/parts.ts';
import type { FileMap } from '../src/text.ts';

export type LocalPod = Awaited<ReturnType<typeof createPod>>;

/** Opens a new installation in the namespace `pillars`, with free ports for the given servers. */
export async function openLocalSite(
  stack: AsyncDisposableStack,
  overrides: object,
  servers: readonly (keyof Ports)[] = [],
): Promise<Installation> {
  const file = path.join(stack.use(await tempDir('pods')).path, 'colonnade.yaml');
  await writeFile(
    file,
    JSON.stringify({
      kubernetes: 'pillars',
      image: 'colonnade:1',
      url: 'https://pillars.example',
      ...overrides,
    }),
  );
  const { signal } = new AbortController();
  const site = openInstallation(file, { version: '1', signal, print() {}, createSecrets: true });
  const ports = { ...site.ports };
  for (const server of servers) ports[server] = await findFreePort();
  return { ...site, ports };
}

export async function createPod(
  stack: AsyncDisposableStack,
  part: string,
  index: number,
  files: FileMap,
  variables: NodeJS.ProcessEnv = {},
) {
  const root = stack.use(await tempDir('pod')).path;
  const address = `127.0.0.${index + 1}`;
  const dir = part === 'gateway' ? `${root}/secret` : `${root}/config/${part}`;
  const localize = (text: string): string =>
    text
      .replaceAll(/(?<=\s)\/secret\//gu, `${root}/secret/`)
      .replace(/^cluster \{$/mu, `$&\n  host: "${address}"`)
      .replaceAll(CONFIG_ROOT, `${root}/config`)
      .replaceAll(STATE_ROOT, `${root}/state`)
      .replaceAll(/0\.0\.0\.0|127\.0\.0\.1(?!\/)|(?<=bind )(?=:)/gu, address)
      .replaceAll(/[a-z]+-(\d)\.(?:[a-z]+\.)?pillars\.svc/gu, (_, pod) => `127.0.0.${Number(pod) + 1}`);
  for (const folder of [dir, `${root}/secret`, `${root}/state/${part}`])
    await mkdir(folder, { recursive: true });
  for (const [name, text] of Object.entries(files))
    await writeFile(`${dir}/${name}`, localize(text), { mode: 0o600 });
  const env = { ...process.env, PATH: `/usr/sbin:${process.env.PATH}`, ...variables };
  const run = (script: string) =>
    promisify(execFile)('sh', ['-e', `${dir}/${script}`], { env }).catch((cause) => {
      throw new Error(`${script} failed: ${cause.stdout}${cause.stderr}`, { cause });
    });
  const log = () => readFile(`${root}/log`, 'utf8');
  let child: Child | undefined;
  stack.defer(async () => void (await child?.stop()));
  return {
    root,
    address,
    run,
    log,
    waitForLog: (text: string, limit?: { limitMs: number }) =>
      waitFor(text, async () => (await log()).includes(text), limit),
    waitUntilReady: () =>
      waitFor(`${part}-${index}`, () => run('ready'), { limitMs: 120_000, everyMs: 1000 }),
    async start(): Promise<void> {
      child = await startChild({ command: 'sh', args: ['-e', `${dir}/start`], env, logFile: `${root}/log` });
    },
    async kill(signal: NodeJS.Signals): Promise<void> {
      child?.signal(signal);
      await child?.exited;
    },
  };
}
