import { readFile } from 'node:fs/promises';
import path from 'node:path';
import process from 'node:process';
import type { ReportProgress } from '@colonnade/embedded/servers';
import { startReplicaSet } from '@colonnade/test-support/replica-set';
import { isSoakTestFile } from './select-files.ts';

/**
 * Starts one replica set for all test files that share a MongoDB, if there are any, and sets MONGODB_URL. If MongoDB is
 * unavailable, this reports it and the tests skip themselves.
 */
export async function startSharedMongo(
  root: string,
  files: readonly string[],
  report: ReportProgress,
): Promise<AsyncDisposable | undefined> {
  if (process.env.MONGODB_URL) return undefined;
  const texts = await Promise.all(files.map((file) => readFile(path.join(root, file), 'utf8')));
  if (!texts.some((text) => text.includes('startTestMongo('))) return undefined;
  try {
    // Three members would triple every write, so only the soak run uses three, with the slower build.
    const replicaSet = await startReplicaSet(
      process.env.COLONNADE_TEST_SOAK === '1' || files.some(isSoakTestFile)
        ? { members: 3, build: 'mongodb8' }
        : { members: 1 },
    );
    process.env.MONGODB_URL = replicaSet.url;
    return {
      async [Symbol.asyncDispose]() {
        delete process.env.MONGODB_URL;
        await replicaSet[Symbol.asyncDispose]();
      },
    };
  } catch (error) {
    report((error as Error).message);
    return undefined;
  }
}
