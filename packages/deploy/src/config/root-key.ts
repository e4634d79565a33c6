// How crypto-kms gets its root keys.

import { shellQuote } from '@colonnade/contracts/shell-quote';
import type { Installation } from '../installation.ts';
import { CONFIG_ROOT, getConfigDir } from '../parts.ts';
import {
  findKeyId,
  listRequiredKeyExtensions,
  listRootKeysInUse,
  type RootKeyName,
} from '../root-key/keys.ts';
import { PROTECTOR_RECIPES_DIR } from '../root-key/programs.ts';
import type { FileMap } from '../text.ts';

/**
 * Holds the keys that each host has encrypted for its TPM. The ciphertext changes every time, so it is kept apart from
 * crypto-kms's other files.
 */
export const TPM_DIR = `${CONFIG_ROOT}/credentials`;

/** Exists only while the regular check of the TPM is failing, and holds the cause. */
export const TPM_FAILURE_FILE = '/run/colonnade-tpm-check/fault';

/** crypto-kms sets RETRY_EXIT_CODE only for its regular checks, so a reported failure never keeps it from starting. */
const REPORT_TPM_FAILURE_SCRIPT = `if [ -n "$RETRY_EXIT_CODE" ] && cat ${TPM_FAILURE_FILE} >&2 2>/dev/null; then exit "$RETRY_EXIT_CODE"; fi`;

const PREFIXES = { 'root-key': 'KMS_ROOT_KEY', 'old-root-key': 'KMS_OLD_ROOT_KEY' } as const;

/** The setting for the command that decrypts a protected key. */
export const getKeyCommandSetting = (name: RootKeyName): string => `${PREFIXES[name]}_COMMAND`;

/** A key's file in `TPM_DIR`. It is named after the key's ID, so the name survives a rotation. */
export const getTpmFileName = (site: Installation, name: RootKeyName): string =>
  `root-key-${findKeyId(site, name)}`;

/** The files in `TPM_DIR` that crypto-kms needs. */
export const listTpmFiles = (site: Installation): string[] =>
  site.config.root_key?.tpm ? listRootKeysInUse(site).map((name) => getTpmFileName(site, name)) : [];

/**
 * Each setting is either a command or the contents of a plain file. Without `root_key`, a missing root key is created.
 */
export function buildRootKeySettings(site: Installation): Record<string, string | { text: string }> {
  const { secrets, config } = site;
  const settings = listRootKeysInUse(site).map((name) => {
    if (config.root_key !== undefined) return [getKeyCommandSetting(name), buildDecryptCommand(site, name)];
    return [`${PREFIXES[name]}_FILE`, { text: name === 'root-key' ? secrets.rootKey() : secrets.get(name) }];
  });
  return Object.fromEntries(settings);
}

function buildDecryptCommand(site: Installation, name: RootKeyName): string {
  const unwrap = site.config.root_key?.unwrap;
  if (unwrap === undefined)
    return `${REPORT_TPM_FAILURE_SCRIPT}; cat "$CREDENTIALS_DIRECTORY/${getTpmFileName(site, name)}"`;
  // Every runtime starts a service in the folder of its release.
  return `base64 -d ${getConfigDir('crypto-kms')}/${name}.wrapped | RECIPES="$PWD/${PROTECTOR_RECIPES_DIR}" sh -c ${shellQuote(unwrap)}`;
}

/**
 * The protected key files that crypto-kms holds, keyed by their names in `secrets`. A wrapped key is base64-encoded.
 */
export function getProtectedKeyFiles(site: Installation): FileMap {
  const { root_key, kubernetes } = site.config;
  if (root_key === undefined) return {};
  const files = listRootKeysInUse(site)
    .flatMap((name) => listRequiredKeyExtensions(site, name).map((extension) => `${name}.${extension}`))
    // Only hosts need the age file, which `deploy recover` reads back.
    .filter((file) => !(kubernetes && file.endsWith('.age')));
  return Object.fromEntries(files.map((file) => [file, site.secrets.get(file)]));
}
