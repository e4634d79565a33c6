import { spawn } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { openSqliteReader, openSqliteStore } from '@colonnade/estate-store';
import { PRELOADS } from '@colonnade/test-support/estate-store/harness';
import { type EstateHarness, runAdapterSuite } from './adapter-suite/adapter-suite.ts';

const WRITER = fileURLToPath(new URL('./suite-writer.ts', import.meta.url));

async function createHarness(): Promise<EstateHarness> {
  const folder = await mkdtemp(join(tmpdir(), 'colonnade-estate-'));
  const path = join(folder, 'estate.db');
  return {
    openStore: (options) => openSqliteStore({ path, ...options }),
    openReader: () => openSqliteReader({ path }),
    spawnWriter: () =>
      spawn(process.execPath, [...PRELOADS, WRITER, path], { stdio: ['ignore', 'pipe', 'inherit'] }),
    [Symbol.asyncDispose]: () => rm(folder, { recursive: true, force: true }),
  };
}

runAdapterSuite('SQLite', createHarness);
