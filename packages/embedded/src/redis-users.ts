import { watch } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import path from 'node:path';
import { startJob } from '@colonnade/service-kit/jobs';
import { Redis } from 'ioredis';
import type { RedisServer, ReportProgress } from './servers/index.ts';

/** Runs ACL commands as the Redis administrator, then saves the users so that they survive a restart. */
export async function changeRedisUsers(
  redis: RedisServer,
  changes: readonly (readonly string[])[],
): Promise<void> {
  const { host, port, adminUser: username, adminPassword: password } = redis;
  const admin = new Redis({ host, port, username, password, maxRetriesPerRequest: 1 });
  // The failing command reports the same error.
  admin.on('error', () => {});
  try {
    for (const change of changes) await admin.call('ACL', ...change);
    await admin.call('ACL', 'SAVE');
  } finally {
    admin.disconnect();
  }
}

/**
 * Keeps Redis's users in sync with the files that pillar-api writes to its REDIS_USERS_DIR. The first sync finishes
 * before this returns.
 */
export async function watchRedisUsers(
  dir: string,
  redis: RedisServer,
  report: ReportProgress,
): Promise<AsyncDisposable> {
  let loaded = new Map<string, string>();
  const load = async () => {
    const users = await readRedisUsers(dir);
    const added = [...users].filter(([user, rules]) => loaded.get(user) !== rules);
    const changes = [
      ...added.map(([user, rules]) => ['SETUSER', user, ...rules.split(' ')]),
      ...[...loaded.keys()].filter((user) => !users.has(user)).map((user) => ['DELUSER', user]),
    ];
    if (changes.length > 0) await changeRedisUsers(redis, changes);
    loaded = users;
  };
  await load();
  const stack = new AsyncDisposableStack();
  const logFailure = (error: unknown) =>
    report(`could not load the Redis users from ${dir}: ${String(error)}`);
  const job = stack.use(startJob({ everyMs: 5000, run: load, logFailure }));
  const watcher = watch(dir, () => job.wake()).on('error', logFailure);
  stack.defer(() => watcher.close());
  return stack;
}

/** Returns each user's ACL rules. Each file has one line: `user NAME RULES`. */
export async function readRedisUsers(dir: string): Promise<Map<string, string>> {
  const users = new Map<string, string>();
  for (const name of (await readdir(dir)).filter((entry) => entry.endsWith('.acl'))) {
    const [, user, rules] = /^user (\S+) (.+)/u.exec(await readFile(path.join(dir, name), 'utf8')) ?? [];
    if (user && rules) users.set(user, rules);
  }
  return users;
}
