import { createBrewInstallMethod } from './brew.ts';
import { unpackDebianPackages } from './debian.ts';
import {
  type FindServerOptions,
  findOrInstallServers,
  type InstallMethod,
  type ServerBinary,
  type ServerBinarySpec,
} from './find-server.ts';
import type { ManualInstall } from './install-advice.ts';
import { type AptMirror, findAptMirror, formatDistributionRelease } from './mirror.ts';
import { isOnPath, runCommand } from './tools.ts';

const NAME = 'redis-server';
const SOURCE_URL = 'https://download.redis.io/releases/redis-7.2.16.tar.gz';
/** Maps each release whose Redis is too old to the next one with Redis 7, which is signed with a key that it knows. */
const LATER_RELEASES: Record<string, string> = { bullseye: 'bookworm', focal: 'noble', jammy: 'noble' };

export const REDIS_SERVER_SPEC: ServerBinarySpec = {
  name: NAME,
  minVersion: [7, 0],
  variable: 'COLONNADE_REDIS_SERVER',
  listInstallMethods: (env) => [
    createAptMethod(env),
    createCondaMethod(env),
    createBrewInstallMethod(NAME, env, 'redis'),
  ],
  getManualInstall,
};

/** @throws ColonnadeError `unavailable` with the command that installs it */
export async function findRedisServer(options: FindServerOptions): Promise<ServerBinary> {
  return (await findOrInstallServers({ redis: REDIS_SERVER_SPEC }, options)).redis;
}

function createAptMethod(env: NodeJS.ProcessEnv): InstallMethod {
  return {
    folder: `${NAME}-debian-${process.arch}`,
    async findInstaller() {
      if (!isOnPath('apt-get', env)) return false;
      const mirror = await findLaterRelease(env);
      const options = { mirror, dependencies: mirror ? 'all' : 'missing' } as const;
      return {
        label: `${mirror ? formatDistributionRelease(mirror) : 'apt'} (unpacked into the cache)`,
        install: (dir) => unpackDebianPackages(NAME, [NAME, 'redis-tools'], dir, env, options),
      };
    },
  };
}

function createCondaMethod(env: NodeJS.ProcessEnv): InstallMethod {
  const create = ['create', '--yes', '--quiet', '--override-channels', '--channel', 'conda-forge'];
  const install = (dir: string) =>
    runCommand('micromamba', [...create, '--prefix', dir, `${NAME}=7.2`], { env });
  return {
    folder: `${NAME}-conda-${process.platform}-${process.arch}`,
    findInstaller: async () => isOnPath('micromamba', env) && { label: 'conda-forge', install },
  };
}

async function findLaterRelease(env: NodeJS.ProcessEnv): Promise<AptMirror | undefined> {
  const mirror = await findAptMirror(env);
  const release = mirror && LATER_RELEASES[mirror.release];
  return mirror && release ? { ...mirror, release } : undefined;
}

async function getManualInstall(env: NodeJS.ProcessEnv): Promise<ManualInstall> {
  if (isOnPath('apt-get', env) && !(await findLaterRelease(env)))
    return { formula: 'redis', programs: [NAME] };
  const build = `curl -fsSL ${SOURCE_URL} | tar -xzf - --strip-components=1 && make MALLOC=libc ${NAME}`;
  return {
    formula: 'redis',
    programs: ['curl', 'gcc', 'make'],
    buildFetchCommand: (folder) => `(cd "$(mktemp -d)" && ${build} && cp src/${NAME} ${folder})`,
  };
}
