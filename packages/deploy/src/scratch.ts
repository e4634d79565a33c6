import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';

/** A private temporary folder, which the disposal removes. */
export async function scratch(): Promise<AsyncDisposable & { dir: string }> {
  const dir = await mkdtemp(path.join(tmpdir(), 'colonnade-deploy-'));
  return { dir, [Symbol.asyncDispose]: () => rm(dir, { recursive: true }) };
}
