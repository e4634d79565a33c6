import { LOOKUP_MODULE_SOURCE } from './lookup-module.generated.ts';
import type { RenderedLookups } from './lookups.ts';

const MAX_NAME_LENGTH = 100;

/**
 * Yields the files of a folder for Salt's `module_dirs`, in which `colonnade.secret` works without a server.
 * @param isEncrypted whether the caller will encrypt the secrets
 */
export function* formatLookupFiles(
  { envs, scopes, minions, newMinions }: RenderedLookups,
  isEncrypted: boolean,
): Generator<{ file: string; text: string; isSecret?: true }> {
  const filesBySecret = new Map<string, string>();
  const countsByStem = new Map<string, number>();
  const filesByScope = new Map<string, object>();
  for (const [scope, secrets] of scopes) {
    const files = new Map<string, string | null>();
    for (const [name, text] of secrets) {
      const key = JSON.stringify([name, text]);
      if (text !== null && !filesBySecret.has(key)) {
        const stem = name
          .replaceAll(/[^\w-]/gu, '_')
          .toLowerCase()
          .slice(0, MAX_NAME_LENGTH);
        const count = (countsByStem.get(stem) ?? 0) + 1;
        countsByStem.set(stem, count);
        const file = `secrets/${stem}.${count}.${isEncrypted ? 'asc' : 'yaml'}`;
        filesBySecret.set(key, file);
        yield { file, text, isSecret: true };
      }
      files.set(name, filesBySecret.get(key) ?? null);
    }
    filesByScope.set(scope, Object.fromEntries(files));
  }
  const index = {
    envs,
    scopes: Object.fromEntries(filesByScope),
    minions: Object.fromEntries(minions),
    new_minions: newMinions,
  };
  yield { file: 'index.json', text: `${JSON.stringify(index, undefined, 2)}\n` };
  yield { file: 'modules/colonnade.py', text: LOOKUP_MODULE_SOURCE };
}
