import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { cp, readFile, rm, writeFile } from 'node:fs/promises';
import { connect } from 'node:net';
import path from 'node:path';
import { promisify } from 'node:util';
import { type Child, startChild } from '@colonnade/embedded/servers';
import { renderPackedSaltPillar } from '../../scripts/salt-pillar.ts';
import { findFreePort } from './free-port.ts';
import { ensureVenv, readRequirements } from './python.ts';
import { writeSaltConfig } from './salt-config.ts';
import { tempDir } from './temp.ts';
import { waitFor } from './wait-for.ts';

const run = promisify(execFile);
const infra = path.join(import.meta.dirname, '..', '..', 'infra', 'salt');
const requirementsDir = path.join(import.meta.dirname, '..', 'salt');

export type SaltVersion = '3006' | '3007' | '3008';

export type SaltOptions = {
  version: SaltVersion;
  /**
   * How to install the modules: as a folder in `module_dirs`, as a pip package, or as single files on the file server.
   */
  install: 'folder' | 'package' | 'files';
  /** The contents of files that only their owner may read, by name. */
  secrets: Readonly<Record<string, string>>;
  /** Returns the options of the ext_pillar entry, given the paths of the secret files. */
  colonnade: (secretFile: (name: string) => string) => Readonly<Record<string, unknown>>;
  minion: string;
  /** The ID of a second minion for the same master. */
  otherMinion?: string;
  /** Master settings that override the test defaults. */
  masterOptions?: Readonly<Record<string, unknown>>;
  /** Extra folders for the master's file server. */
  fileRoots?: readonly string[];
  /** SLS files by path, such as `app/init.sls`. */
  states: Readonly<Record<string, string>>;
  pillars?: Readonly<Record<string, string>>;
};

export type SaltResult = {
  code: number;
  /** The output parsed as JSON, or undefined if it is not JSON. */
  value: unknown;
  /** The combined stdout and stderr. */
  text: string;
};

/** A salt-master and a salt-minion of the same version, on free loopback ports and in their own folder. */
export type Salt = AsyncDisposable & {
  dir: string;
  minion: string;
  /** Runs `salt <minion> …`, which sends a job from the master to the running minion. */
  salt(...args: readonly string[]): Promise<SaltResult>;
  /** Like `salt`, but for another minion. */
  saltTo(minion: string, ...args: readonly string[]): Promise<SaltResult>;
  /** Runs `salt-call …` alongside the running minion. */
  saltCall(...args: readonly string[]): Promise<SaltResult>;
  saltRun(...args: readonly string[]): Promise<SaltResult>;
  /** Restarts the master with or without the Python package redis, and returns once it is listening. */
  restartMaster(options: { library: boolean }): Promise<void>;
  /** The arguments that `pillar.items` needs to show values, because Salt 3008 masks them by default. */
  unmask: readonly string[];
  /** The Python that runs Salt. */
  python: string;
  /** The path from which Salt loads the external pillar. */
  moduleFile: string;
  stop(): Promise<void>;
};

type SaltLayout = { bin: string; config: string; lib: string; packages: string; ports: [number, number] };

/**
 * Starts a master and a minion, and returns once the minion is accepted and runs jobs. Requires root, because Salt's
 * minion expects to run as root.
 */
export async function startSalt(options: SaltOptions): Promise<Salt> {
  await using startup = new AsyncDisposableStack();
  const dir = startup.use(await tempDir(`salt${options.version}`)).path;
  const python = await ensureVenv(
    `salt-${options.version}`,
    await readRequirements(path.join(requirementsDir, `requirements-${options.version}.txt`)),
  );
  const layout: SaltLayout = {
    bin: path.dirname(python),
    config: path.join(dir, 'etc'),
    lib: path.join(dir, 'lib'),
    packages: path.join(dir, 'packages'),
    ports: [await findFreePort(), await findFreePort()],
  };
  await copyRedisLibrary(layout.lib);
  const moduleFile = await installModule(options, python, dir, layout.packages);
  await writeSaltConfig({ options, dir, ...layout });
  let master = await startMaster(dir, layout, true);
  startup.defer(() => killProcessGroup(master));
  for (const id of [options.minion, options.otherMinion]) {
    if (id === undefined) continue;
    const minion = await startMinion(dir, layout, id === options.minion ? 'minion' : 'other');
    startup.defer(() => killProcessGroup(minion));
  }
  const runSaltProgram = async (program: string, args: readonly string[], library = true) =>
    await runProgram(
      path.join(layout.bin, program),
      ['-c', layout.config, '--out=json', ...args],
      buildEnv(layout, library),
    );
  let hasLibrary = true;
  const salt: Omit<Salt, 'stop' | typeof Symbol.asyncDispose> = {
    dir,
    minion: options.minion,
    python,
    moduleFile,
    unmask: options.version === '3008' ? ['unmask=True'] : [],
    salt: (...args) => salt.saltTo(options.minion, ...args),
    saltTo: (minion, ...args) => runSaltProgram('salt', ['--static', '-t', '60', minion, ...args]),
    saltCall: (...args) => runSaltProgram('salt-call', ['--retcode-passthrough', ...args]),
    saltRun: (...args) => runSaltProgram('salt-run', args, hasLibrary),
    async restartMaster({ library }) {
      await killProcessGroup(master);
      // The master's children exit after it does, and a new master gives up if a port is taken.
      for (const port of layout.ports) await waitFor('a free port', async () => !(await isListening(port)));
      hasLibrary = library;
      master = await startMaster(dir, layout, library);
    },
  };
  for (const id of [options.minion, options.otherMinion]) {
    if (id === undefined) continue;
    const respondsToPing = async () => (await salt.saltTo(id, 'test.ping')).code === 0;
    await waitFor(`the minion ${id} to answer`, respondsToPing, { limitMs: 150_000 });
  }
  const resources = startup.move();
  const stop = () => resources.disposeAsync();
  return { ...salt, stop, [Symbol.asyncDispose]: stop };
}

/** Copies the redis package to `lib`. It is kept out of Salt's own environment so that a test can remove it. */
export async function copyRedisLibrary(lib: string): Promise<void> {
  // redis needs async-timeout if Salt runs on a Python before 3.11.3.
  const python = await ensureVenv('redis', ['redis==8.2.1', 'async-timeout==5.0.1'], '3.14');
  const program = `
import async_timeout, redis
print(redis.__path__[0])
print(async_timeout.__path__[0])`;
  const { stdout } = await run(python, ['-c', program]);
  for (const folder of stdout.trim().split('\n')) {
    // Python compiles a module again if its timestamp has changed.
    await cp(folder, path.join(lib, path.basename(folder)), { recursive: true, preserveTimestamps: true });
  }
}

async function installModule(
  { install }: SaltOptions,
  python: string,
  dir: string,
  packages: string,
): Promise<string> {
  if (install === 'folder') {
    const modules = path.join(dir, 'colonnade_salt');
    await cp(path.join(infra, 'colonnade_salt'), modules, { recursive: true });
    return path.join(modules, 'pillar', 'colonnade.py');
  }
  if (install === 'files') {
    for (const kind of ['pillar', 'engines', 'runners', 'output', 'modules']) {
      const name = kind === 'modules' ? 'colonnade_secret.py' : 'colonnade.py';
      const file = path.join(infra, 'colonnade_salt', kind, name);
      // Write to both folders, as if a sync had copied the first to the second.
      for (const folder of [`states/_${kind}`, `extmods/${kind}`]) {
        await cp(file, path.join(dir, folder, name));
        if (kind === 'pillar') await writeFile(path.join(dir, folder, name), renderPackedSaltPillar());
      }
    }
    return path.join(dir, 'extmods', 'pillar', 'colonnade.py');
  }
  // Build from a copy, because the build leaves files in the source folder.
  const source = path.join(dir, 'source');
  await cp(infra, source, { recursive: true });
  await run(python, ['-m', 'pip', 'install', '--quiet', '--no-deps', '--target', packages, source]);
  return path.join(packages, 'colonnade_salt', 'pillar', 'colonnade.py');
}

function buildEnv(layout: SaltLayout, library: boolean): NodeJS.ProcessEnv {
  const search = [layout.packages, ...(library ? [layout.lib] : [])];
  return { ...process.env, PYTHONPATH: search.join(path.delimiter), PYTHONWARNINGS: 'ignore' };
}

async function startMaster(dir: string, layout: SaltLayout, library: boolean): Promise<Child> {
  const child = await startChild({
    command: path.join(layout.bin, 'salt-master'),
    args: ['-c', layout.config, '-l', 'warning'],
    logFile: path.join(dir, 'master.out'),
    env: buildEnv(layout, library),
  });
  try {
    const hasExited = () => child.exit !== undefined;
    await waitFor('salt-master', async () => hasExited() || (await isListening(layout.ports[1])), {
      limitMs: 180_000,
    });
    if (!hasExited()) return child;
    throw new Error('salt-master ended');
  } catch (error) {
    await killProcessGroup(child);
    const output = await readFile(path.join(dir, 'master.out'), 'utf8');
    throw new Error(`${(error as Error).message}: ${output.slice(-2_000)}`, { cause: error });
  }
}

async function startMinion(dir: string, layout: SaltLayout, role: 'minion' | 'other'): Promise<Child> {
  return await startChild({
    command: path.join(layout.bin, 'salt-minion'),
    args: ['-c', role === 'minion' ? layout.config : path.join(layout.config, role), '-l', 'warning'],
    logFile: path.join(dir, `${role}.out`),
    env: buildEnv(layout, false),
  });
}

export async function isListening(port: number): Promise<boolean> {
  const socket = connect(port, '127.0.0.1');
  try {
    await once(socket, 'connect');
    return true;
  } catch {
    return false;
  } finally {
    socket.destroy();
  }
}

/**
 * Kills the whole process group. Salt's daemons have many processes that are slow to exit, and the tests need nothing
 * more from them.
 */
export async function killProcessGroup(child: Child): Promise<void> {
  try {
    process.kill(-child.pid, 'SIGKILL');
  } catch {
    // The process group has already exited.
  }
  await child.exited;
}

export async function runProgram(
  program: string,
  args: readonly string[],
  environment: NodeJS.ProcessEnv,
): Promise<SaltResult> {
  const { promise, resolve } = Promise.withResolvers<SaltResult>();
  execFile(
    program,
    args,
    { env: environment, timeout: 300_000, maxBuffer: 2 ** 26 },
    (error, stdout, stderr) => {
      const code = error === null ? 0 : typeof error.code === 'number' ? error.code : -1;
      resolve({ code, value: tryParseJson(stdout), text: `${stdout}${stderr}` });
    },
  );
  return await promise;
}

function tryParseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

export async function readSaltLogs({ dir }: Pick<Salt, 'dir'>): Promise<string> {
  const files = ['master', 'minion'].flatMap((role) => [
    path.join(dir, role, 'log'),
    path.join(dir, `${role}.out`),
  ]);
  return (await Promise.all(files.map((file) => readFile(file, 'utf8')))).join('\n');
}

/** Replaces a file's contents with `broken`, and returns a function that restores them. */
export async function breakFile(file: string, broken: string): Promise<() => Promise<void>> {
  const original = await readFile(file);
  const clearBytecode = () =>
    rm(path.join(path.dirname(file), '__pycache__'), { recursive: true, force: true });
  await writeFile(file, broken);
  await clearBytecode();
  return async () => {
    await writeFile(file, original);
    await clearBytecode();
  };
}
