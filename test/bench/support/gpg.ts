import { execFile } from 'node:child_process';
import { mkdir } from 'node:fs/promises';
import { promisify } from 'node:util';

const run = promisify(execFile);

export type GpgKey = AsyncDisposable & {
  /** Returns an ASCII-armored message that Salt's `gpg` renderer can read. */
  encrypt(text: string): Promise<string>;
};

/**
 * Creates a folder for Salt's `gpg_keydir`, with a key of gpg's default type. Disposing of the result stops the
 * folder's gpg-agent.
 */
export async function createGpgKey(home: string): Promise<GpgKey> {
  await mkdir(home, { mode: 0o700 });
  const gpg = (...args: string[]) => run('gpg', ['--homedir', home, '--batch', '--quiet', ...args]);
  await gpg('--passphrase', '', '--quick-generate-key', 'bench', 'default', 'default', 'never');
  return {
    async encrypt(text) {
      const running = gpg('--trust-model', 'always', '--armor', '-r', 'bench', '--encrypt');
      running.child.stdin?.end(text);
      return (await running).stdout;
    },
    [Symbol.asyncDispose]: async () => {
      await run('gpgconf', ['--homedir', home, '--kill', 'all']);
    },
  };
}
