// Downloads packages with apt, which verifies their signatures. Nothing here needs root or changes the system.
import { mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';
import { type AptMirror, formatAptSourcesList } from './mirror.ts';
import { runCommand } from './tools.ts';

export type AptOptions = {
  /** Replaces the system's sources. */
  mirror?: AptMirror | undefined;
  /** Defaults to `missing`. With `all`, even the C library is included. */
  dependencies?: 'missing' | 'all' | 'none';
};

type Apt = (...args: string[]) => Promise<string>;

/** The system's hooks and extra indexes serve only its own lists. */
const PRIVATE_CONFIG = `#clear APT::Update;
#clear Acquire::IndexTargets::deb::DEP-11;
#clear Acquire::IndexTargets::deb::CNF;
#clear Acquire::IndexTargets::deb::Contents-deb;
Acquire::Languages "none";
`;

/** Downloads the packages into `dir`, even if they are installed. It also keeps apt's working files there. */
export async function downloadPackages(
  packages: readonly string[],
  dir: string,
  env: NodeJS.ProcessEnv,
  { mirror, dependencies = 'missing' }: AptOptions,
): Promise<void> {
  const createApt =
    (flags: readonly string[]): Apt =>
    (...args) =>
      runCommand('apt-get', [...args, ...flags], { cwd: dir, env: { ...env, LC_ALL: 'C' } });
  const download = async (apt: Apt) => {
    await apt('download', ...(dependencies === 'none' ? packages : await addDependencies(apt, packages)));
  };
  const downloadWithPrivateLists = async () => {
    const apt = createApt(await prepareLists(dir, { mirror, dependencies }));
    // One broken source is harmless if another has the packages. Otherwise, it is the likely cause.
    const [update] = await Promise.allSettled([apt('update', '--quiet', '--quiet')]);
    await download(apt).catch((error: unknown) => {
      throw update.status === 'rejected' ? update.reason : error;
    });
  };
  if (mirror || dependencies === 'all') return await downloadWithPrivateLists();
  // The system's package lists may be missing or out of date.
  await download(createApt([])).catch(downloadWithPrivateLists);
}

async function addDependencies(apt: Apt, requestedPackages: readonly string[]): Promise<string[]> {
  const plan = await apt(
    'install',
    '--simulate',
    '--no-install-recommends',
    '--reinstall',
    ...requestedPackages,
  );
  const packages = [...plan.matchAll(/^Inst (\S+)/gm)].map(([, name]) => name as string);
  const missing = requestedPackages.filter((name) => !packages.includes(name));
  if (missing.length > 0) throw new ColonnadeError('unavailable', `apt cannot find ${missing.join(', ')}`);
  return packages;
}

/** Prepares `dir` for private package lists, and returns the apt options that select them. */
async function prepareLists(dir: string, { mirror, dependencies }: AptOptions): Promise<string[]> {
  const getPath = (name: string) => path.join(dir, name);
  for (const folder of ['state/lists/partial', 'cache/archives/partial', 'empty'])
    await mkdir(getPath(folder), { recursive: true });
  await writeFile(getPath('apt.conf'), PRIVATE_CONFIG);
  await writeFile(getPath('nothing'), '');
  const options = [
    `Dir::State=${getPath('state')}`,
    `Dir::State::lists=${getPath('state/lists')}`,
    `Dir::Cache=${getPath('cache')}`,
    // Container images turn this cache off, so that every command would parse the lists again.
    'Dir::Cache::pkgcache=pkgcache.bin',
    `Dir::State::status=${mirror || dependencies === 'all' ? getPath('nothing') : '/var/lib/dpkg/status'}`,
    // When run as root, apt would otherwise switch to a user that cannot access a private folder.
    'APT::Sandbox::User=root',
    // By default, an unreachable mirror is only a warning.
    'APT::Update::Error-Mode=any',
  ];
  if (mirror) {
    await writeFile(getPath('sources.list'), formatAptSourcesList(mirror));
    options.push(
      `Dir::Etc::sourcelist=${getPath('sources.list')}`,
      `Dir::Etc::sourceparts=${getPath('empty')}`,
      'APT::Default-Release=',
    );
  }
  return ['-c', getPath('apt.conf'), ...options.flatMap((option) => ['-o', option])];
}
