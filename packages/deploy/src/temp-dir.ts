import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';

/** Creates a private temporary folder. It may hold secrets, so it is removed both on disposal and on a forced exit. */
export async function createTempDir(): Promise<AsyncDisposable & { dir: string }> {
  const dir = mkdtempSync(path.join(tmpdir(), 'colonnade-deploy-'));
  const remove = () => rmSync(dir, { recursive: true, force: true });
  process.once('exit', remove);
  return {
    dir,
    async [Symbol.asyncDispose]() {
      process.off('exit', remove);
      remove();
    },
  };
}
