import { existsSync } from 'node:fs';
import { readFile, rm } from 'node:fs/promises';
import path from 'node:path';
import process from 'node:process';
import { eventually } from '@colonnade/test-support/eventually';
import { tempDir } from '@colonnade/test-support/temp';

const PRELOAD = new URL('../../fixtures/report-heap.ts', import.meta.url).href;

export type HeapProbe = AsyncDisposable & {
  /** Start the services with these variables. */
  env: Record<string, string>;
  /** Makes a process collect its garbage, and returns the size of its main thread's heap. */
  readMiB(pid: number): Promise<number>;
};

export async function createHeapProbe(): Promise<HeapProbe> {
  const dir = await tempDir('heaps');
  return {
    env: { HEAP_DIR: dir.path, NODE_OPTIONS: `--expose-gc --import=${PRELOAD}` },
    async readMiB(pid) {
      const file = path.join(dir.path, String(pid));
      await rm(file, { force: true });
      process.kill(pid, 'SIGALRM');
      await eventually(`the heap of process ${pid}`, () => existsSync(file));
      return Number(await readFile(file, 'utf8')) / 2 ** 20;
    },
    [Symbol.asyncDispose]: async () => await dir[Symbol.asyncDispose](),
  };
}
