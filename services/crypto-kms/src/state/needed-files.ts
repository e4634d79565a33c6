import { existsSync, globSync } from 'node:fs';
import path from 'node:path';
import { isSameVersion, type RootKey } from '@colonnade/keyring';
import { checkJson, type FileRule } from '@colonnade/service-kit/restart';
import type { KmsConfig } from '../config.ts';
import { loadKek } from '../keyring/configured-keys.ts';

const OTHER_KEY = 'holds a different key';

/** Lists the files of the root key and the KEK, which must keep the keys that they hold now. */
export function listKeyFiles(
  { rootKeyFile, kekFile, kid }: KmsConfig,
  root: RootKey | undefined,
): FileRule[] {
  return [rootKeyFile, kekFile].flatMap((file) => {
    if (file === undefined) return [];
    const check = (_: Buffer, earlier: Buffer) => {
      const key = loadKek({ file, kid })?.key.export();
      return key?.equals(earlier) || key?.equals(Buffer.from(String(earlier), 'base64'))
        ? undefined
        : OTHER_KEY;
    };
    // A keyring has its own copy of an imported KEK.
    const isRetired = () => file !== rootKeyFile && root !== undefined;
    return { path: file, isIrreplaceable: true, check, isRetired };
  });
}

/** Lists the lasting files of a state folder. One-time tokens are left out, so that a used one never comes back. */
export function listStateFiles(dir: string, root: RootKey | undefined): FileRule[] {
  const find = (pattern: string) =>
    globSync(pattern, { cwd: dir }).map((name) => ({
      path: path.join(dir, name),
      isPrivate: true,
      check: checkJson,
    }));
  const checkVersion = (content: Buffer, earlier: Buffer) =>
    isSameVersion(content, earlier, root) ? undefined : OTHER_KEY;
  const hasLaterStep = (file: string) =>
    find(`authorities/${path.basename(file).split('.')[0]}.*.json`).some((other) => other.path > file);
  return [
    ...find('keyring/*/v*.json').map((file) => ({ ...file, check: checkVersion })),
    ...find('{identity-key,mac-key,keyring/*.changes/*}.json'),
    ...find('authorities/*.json').map((file) => ({ ...file, isRetired: () => hasLaterStep(file.path) })),
    // Any replica may remove these entries, so only the loss of their whole folder counts.
    ...find('{readers,revoked,host-keys}/*').map((file) => ({
      ...file,
      isRetired: () => existsSync(path.dirname(file.path)),
    })),
  ];
}
