// Sets up and verifies a protected root key on the hosts.
import { ColonnadeError, formatQuantity } from '@colonnade/contracts';
import { KEY_COMMAND_TIMEOUT_S, redactStderrTail } from '@colonnade/keyring';
import {
  getKeyCommandSetting,
  getTpmFileName,
  listTpmFiles,
  TPM_DIR,
  TPM_FAILURE_FILE,
} from '../config/root-key.ts';
import { buildServiceFiles } from '../config/services.ts';
import { runTrialStartScript } from '../hosts/install.ts';
import { writeMissingInstallationMarkers } from '../hosts/prepare.ts';
import { type ReleaseLocation, uploadRelease } from '../hosts/release.ts';
import { runOnHost } from '../hosts/shell.ts';
import { filterReachable, type Installation, listHostsRunningPart } from '../installation.ts';
import { getErrorMessage } from '../text.ts';
import { listRootKeyIds, listRootKeysInUse, loadRootKey } from './keys.ts';
import { PROTECTOR_RECIPES_DIR } from './programs.ts';
import { deletePlainKeys, listLeftoverPlainKeys } from './protect.ts';

/**
 * Verifies that every crypto-kms host can decrypt the protected keys, before any running process is changed. With a
 * recovery key, the keys are first stored in the TPMs.
 * @throws ColonnadeError `misconfigured` for the first host that cannot
 */
export async function verifyRootKeysOnHosts(
  site: Installation,
  release: ReleaseLocation,
  advice = adviseOnUnwrapFailure(site),
): Promise<void> {
  const { root_key } = site.config;
  if (root_key === undefined) return;
  await writeMissingInstallationMarkers(site);
  // The release contains the recipes.
  await uploadRelease(site, release);
  // Try one host at a time, because a wrong PIN from three hosts would lock an HSM.
  for (const host of filterReachable(site, listHostsRunningPart(site, 'crypto-kms'))) {
    try {
      if (root_key.tpm && site.recoveryKey !== undefined) await storeInTpm(site, host, release);
      await verifyOnHost(site, host, release);
    } catch (error) {
      site.signal.throwIfAborted();
      throw new ColonnadeError(
        'misconfigured',
        `nothing was restarted: a host cannot decrypt the root key. ${redactStderrTail(getErrorMessage(error))}. ${advice}`,
      );
    }
    site.print(`${host}: can decrypt the root key`);
  }
}

async function storeInTpm(site: Installation, host: string, { folder }: ReleaseLocation): Promise<void> {
  const pcrs = site.config.root_key?.pcrs?.join('+') ?? '';
  for (const name of listRootKeysInUse(site)) {
    const script = `sh ${folder}/${PROTECTOR_RECIPES_DIR}/tpm.sh ${TPM_DIR}/${getTpmFileName(site, name)} ${pcrs}
rm -f ${TPM_FAILURE_FILE}`;
    await runOnHost(site, host, script, loadRootKey(site, name));
  }
}

/** Suggest the recovery key only if the protector itself is new, because it helps in no other case. */
export function adviseOnUnwrapFailure({ config, recoveryKey }: Installation): string {
  if (recoveryKey !== undefined) return 'Fix that and try again, or see docs/security/root-key.md#recover';
  return config.root_key?.tpm
    ? 'For a new host or TPM, add --recovery-key FILE'
    : 'Fix that and try again. You need --recovery-key FILE only if the protector has a new key';
}

/**
 * Returns a script that prints each key's digest, followed by any warning from its command. Because printf is a shell
 * builtin, the key never appears in a process's arguments.
 */
export function buildUnwrapTrialScript(site: Installation): string {
  const buildKeyScript = (setting: string) => `{ errors=$({
  key=$(timeout ${KEY_COMMAND_TIMEOUT_S} sh -c "$${setting}" 3>&-) || { echo "(exit code $?)" >&2; exit 1; }
  printf '"%s"' "$key" | sha256sum | cut -c 1-12 >&3
} 2>&1); } 3>&1 || { printf '%s\\n' "$errors" >&2; exit 1; }
printf '%s\\n' "$errors" | sed -n 's/^root key warning: /warning: /p'\n`;
  return listRootKeysInUse(site).map(getKeyCommandSetting).map(buildKeyScript).join('');
}

/** Test-decrypts the keys on one host. The keys themselves never leave the sandbox. */
async function verifyOnHost(site: Installation, host: string, release: ReleaseLocation): Promise<void> {
  const files = buildServiceFiles(site, 'crypto-kms', host, buildUnwrapTrialScript(site));
  const lines = (await runTrialStartScript(site, { part: 'crypto-kms', host }, release, files)).split('\n');
  const warnings = new Set(lines.filter((line) => line.startsWith('warning:')));
  for (const warning of warnings) site.print(`${host}: ${redactStderrTail(warning)}`);
  if (lines.filter((line) => !warnings.has(line)).join() !== listRootKeyIds(site).join())
    throw new Error(
      `${host}: it gets another key. root_key.unwrap must print exactly what root_key.wrap has read`,
    );
}

/**
 * Once crypto-kms is running, deletes the TPMs' earlier keys and then the operator's plain key files.
 * @returns messages for the operator
 */
export async function cleanUpRootKeys(site: Installation): Promise<string[]> {
  if (site.config.root_key === undefined) return [];
  const hosts = filterReachable(site, listHostsRunningPart(site, 'crypto-kms'));
  const exclusions = listTpmFiles(site).map((file) => `! -name ${file}`);
  const script = `[ ! -d ${TPM_DIR} ] || find ${TPM_DIR} -name 'root-key-*' ${exclusions.join(' ')} -delete`;
  await Promise.all(hosts.map((host) => runOnHost(site, host, script)));
  const shouldReport = site.recoveryKey !== undefined || listLeftoverPlainKeys(site).length > 0;
  deletePlainKeys(site);
  if (!shouldReport) return [];
  return [
    `The recovery key and ${formatQuantity(hosts.length, 'host')} can decrypt the root key. Plain copies are deleted.`,
  ];
}
