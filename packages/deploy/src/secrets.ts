import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import path from 'node:path';
import { createUserNkey, parseUserNkey, type UserNkey } from '@colonnade/bus';
import { ColonnadeError } from '@colonnade/contracts';
import { decodeTextFile } from '@colonnade/contracts/text-file';
import { keepFolderOutOfGit } from '@colonnade/service-kit/git-ignore';
import { replaceFileSync } from '@colonnade/service-kit/replace-file';

/** The `secrets` folder next to colonnade.yaml. Existing files are always used, so operators can supply their own. */
export type SecretsFolder = {
  path(name: string): string;
  has(name: string): boolean;
  /**
   * Reads a file. A missing file is created, by default with a random password.
   * @throws ColonnadeError `misconfigured`
   */
  get(name: string, create?: () => string): string;
  find(name: string): string | undefined;
  put(name: string, text: string): void;
  remove(name: string): void;
  nkey(user: string): UserNkey;
  adminToken(): string;
  /** The plain root key. A missing one is created, unless it is protected. @throws ColonnadeError `misconfigured` */
  rootKey(): string;
};

export const generateRootKey = (): string => randomBytes(32).toString('base64');

/** A wrapped key is binary, so it is passed around as base64. */
const isBinary = (name: string) => name.endsWith('.wrapped');

/** Passwords, tokens and root keys have no dot in their names. PEM may have comments in any encoding. */
const isPassword = (name: string) => !path.basename(name).includes('.');

/** Ends the advice about a lost file. `deploy recover` reads from hosts, so it cannot help in Kubernetes. */
export const formatRecoverHint = (kubernetes: string | undefined): string =>
  kubernetes === undefined ? ', or run "colonnade deploy recover"' : '';

/**
 * @param canCreate false for commands that only use an installation, where a new secret would be useless
 * @param kubernetes the installation's namespace, if it has one
 */
export function openSecrets(dir: string, canCreate: boolean, kubernetes?: string): SecretsFolder {
  const getPath = (name: string) => path.join(dir, name);
  const has = (name: string) => existsSync(getPath(name));
  const put = (name: string, text: string) => {
    mkdirSync(dir, { recursive: true, mode: 0o700 });
    keepFolderOutOfGit(dir);
    writePrivateFile(getPath(name), isBinary(name) ? Buffer.from(text, 'base64') : `${text.trim()}\n`);
  };
  const get = (name: string, create = () => randomBytes(32).toString('hex')) => {
    if (!has(name) && !canCreate) {
      throw new ColonnadeError(
        'misconfigured',
        `${getPath(name)} is missing: restore the folder that "colonnade deploy" wrote${formatRecoverHint(kubernetes)}`,
      );
    }
    if (!has(name)) put(name, create());
    const bytes = readFileSync(getPath(name));
    if (isBinary(name)) return bytes.toString('base64');
    if (name.endsWith('root-key') && bytes.length < 32)
      throw new ColonnadeError(
        'misconfigured',
        `${getPath(name)} is too short for a root key: restore the complete file`,
      );
    // crypto-kms also accepts a root key as 32 raw bytes.
    if (name.endsWith('root-key') && bytes.length === 32) return bytes.toString('base64');
    return (isPassword(name) ? decodeTextFile(bytes, getPath(name)) : String(bytes)).trim();
  };
  return {
    path: getPath,
    has,
    get,
    put,
    remove: (name) => rmSync(getPath(name), { force: true }),
    find: (name) => (has(name) ? get(name) : undefined),
    nkey: (user) => parseUserNkey(get(`${user}.nk`, () => createUserNkey().seed)),
    adminToken: () =>
      get(
        'admin-token',
        () => `col_${randomBytes(8).toString('hex')}_${randomBytes(32).toString('base64url')}`,
      ),
    rootKey() {
      if (has('root-key') || !['root-key.id', 'root-key.age'].some(has))
        return get('root-key', generateRootKey);
      throw new ColonnadeError(
        'misconfigured',
        `${getPath('root-key')} is protected: run "colonnade deploy apply --recovery-key FILE"`,
      );
    },
  };
}

/** Atomically writes a file that only its owner can read. */
export function writePrivateFile(file: string, text: string | Uint8Array, mode = 0o600): void {
  mkdirSync(path.dirname(file), { recursive: true, mode: 0o700 });
  replaceFileSync(file, text, { mode });
}
