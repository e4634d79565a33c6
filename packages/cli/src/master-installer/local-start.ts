// `colonnade start` keeps Redis's port and users in its data folder, and the API tells neither.
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { derivePublicBridgeKey } from '@colonnade/contracts';
import { replaceFile } from '@colonnade/service-kit/replace-file';

export type LocalStart = { dir: string; redisPort: number };

/** Finds the data folder of the `colonnade start` that serves this URL. */
export function findLocalStart(env: NodeJS.ProcessEnv, apiUrl: string): LocalStart | undefined {
  const { hostname, port } = new URL(apiUrl);
  if (hostname !== '127.0.0.1' && hostname !== 'localhost') return undefined;
  const dir = [path.resolve(env.COLONNADE_TOKEN_FILE ?? '', '../..'), '.colonnade/data'].find(
    (candidate) => readIfPresent(path.join(candidate, 'api-port')) === port,
  );
  return dir === undefined
    ? undefined
    : { dir, redisPort: Number(readIfPresent(path.join(dir, 'redis-port'))) };
}

export function readLocalBridgeKey({ dir }: LocalStart): string | undefined {
  const file = path.join(dir, 'secrets', 'bridge-key');
  const privateKey = readIfPresent(file);
  return privateKey && derivePublicBridgeKey(privateKey, file);
}

/** Sets a Redis user's rules, and keeps its earlier passwords. */
export async function addLocalRedisPassword(
  { dir }: LocalStart,
  user: string,
  rules: readonly string[],
): Promise<void> {
  const file = path.join(dir, 'redis-users', `${user}.acl`);
  mkdirSync(path.dirname(file), { recursive: true, mode: 0o700 });
  const previousHashes = readIfPresent(file)?.match(/#\w{64}/gu) ?? [];
  await replaceFile(file, `user ${user} ${[...new Set([...rules, ...previousHashes])].join(' ')}\n`, {
    mode: 0o600,
  });
}

function readIfPresent(file: string): string | undefined {
  return existsSync(file) ? readFileSync(file, 'utf8').trim() : undefined;
}
