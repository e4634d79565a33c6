// Sets up and verifies a protected root key on the hosts.
import { ColonnadeError, quantity } from '@colonnade/contracts';
import { KEY_COMMAND_LIMIT_S, withoutKeys } from '@colonnade/keyring';
import { commandSettingOf, TPM_DIR, TPM_FAULT_FILE, tpmFileOf, tpmFilesOf } from '../config/root-key.ts';
import { serviceFiles } from '../config/services.ts';
import { runTrial } from '../hosts/install.ts';
import { markNewHosts } from '../hosts/prepare.ts';
import { type Release, uploadRelease } from '../hosts/release.ts';
import { runOn } from '../hosts/shell.ts';
import { hostsOf, type Installation, reachable } from '../installation.ts';
import { messageOf } from '../text.ts';
import { keyIdsOf, openRootKey, rootKeysInUse } from './keys.ts';
import { RECIPES } from './programs.ts';
import { deletePlainKeys, plainKeysOf } from './protect.ts';

/**
 * Verifies that every crypto-kms host can decrypt the protected keys, before any running process is changed. With a
 * recovery key, the keys are first stored in the TPMs.
 * @throws ColonnadeError `misconfigured` for the first host that cannot
 */
export async function proveRootKeys(
  site: Installation,
  release: Release,
  advice = adviseOnUnwrap(site),
): Promise<void> {
  const { root_key } = site.description;
  if (root_key === undefined) return;
  await markNewHosts(site);
  // The release contains the recipes.
  await uploadRelease(site, release);
  // Try one host at a time, because a wrong PIN from three hosts would lock an HSM.
  for (const host of reachable(site, hostsOf(site, 'crypto-kms'))) {
    try {
      if (root_key.tpm && site.recoveryKey !== undefined) await storeInTpm(site, host, release);
      await verifyOnHost(site, host, release);
    } catch (error) {
      site.signal.throwIfAborted();
      throw new ColonnadeError(
        'misconfigured',
        `nothing was restarted: a host cannot decrypt the root key. ${withoutKeys(messageOf(error))}. ${advice}`,
      );
    }
    site.say(`${host}: can decrypt the root key`);
  }
}

async function storeInTpm(site: Installation, host: string, { folder }: Release): Promise<void> {
  const pcrs = site.description.root_key?.pcrs?.join('+') ?? '';
  for (const name of rootKeysInUse(site)) {
    const script = `sh ${folder}/${RECIPES}/tpm.sh ${TPM_DIR}/${tpmFileOf(site, name)} ${pcrs}
rm -f ${TPM_FAULT_FILE}`;
    await runOn(site, host, script, openRootKey(site, name));
  }
}

/** Suggest the recovery key only if the protector itself is new, because it helps in no other case. */
export function adviseOnUnwrap({ description, recoveryKey }: Installation): string {
  if (recoveryKey !== undefined) return 'Fix that and try again, or see docs/security/root-key.md#recover';
  return description.root_key?.tpm
    ? 'For a new host or TPM, add --recovery-key FILE'
    : 'Fix that and try again. You need --recovery-key FILE only if the protector has a new key';
}

/**
 * Returns a script that prints each key's `digest`, followed by any warning from its command. Because printf is a shell
 * builtin, the key never appears in a process's arguments.
 */
export function unwrapTrialOf(site: Installation): string {
  const buildKeyScript = (setting: string) => `{ errors=$({
  key=$(timeout ${KEY_COMMAND_LIMIT_S} sh -c "$${setting}" 3>&-) || { echo "(exit code $?)" >&2; exit 1; }
  printf '"%s"' "$key" | sha256sum | cut -c 1-12 >&3
} 2>&1); } 3>&1 || { printf '%s\\n' "$errors" >&2; exit 1; }
printf '%s\\n' "$errors" | sed -n 's/^root key warning: /warning: /p'\n`;
  return rootKeysInUse(site).map(commandSettingOf).map(buildKeyScript).join('');
}

/** Test-decrypts the keys on one host. The keys themselves never leave the sandbox. */
async function verifyOnHost(site: Installation, host: string, release: Release): Promise<void> {
  const files = serviceFiles(site, 'crypto-kms', host, unwrapTrialOf(site));
  const lines = (await runTrial(site, { part: 'crypto-kms', host }, release, files)).split('\n');
  const warnings = new Set(lines.filter((line) => line.startsWith('warning:')));
  for (const warning of warnings) site.say(`${host}: ${withoutKeys(warning)}`);
  if (lines.filter((line) => !warnings.has(line)).join() !== keyIdsOf(site).join())
    throw new Error(
      `${host}: it gets another key. root_key.unwrap must print exactly what root_key.wrap has read`,
    );
}

/**
 * Once crypto-kms is running, deletes the TPMs' earlier keys and then the operator's plain key files.
 * @returns messages for the operator
 */
export async function finishRootKeys(site: Installation): Promise<string[]> {
  if (site.description.root_key === undefined) return [];
  const hosts = reachable(site, hostsOf(site, 'crypto-kms'));
  const exclusions = tpmFilesOf(site).map((file) => `! -name ${file}`);
  const script = `[ ! -d ${TPM_DIR} ] || find ${TPM_DIR} -name 'root-key-*' ${exclusions.join(' ')} -delete`;
  await Promise.all(hosts.map((host) => runOn(site, host, script)));
  const shouldReport = site.recoveryKey !== undefined || plainKeysOf(site).length > 0;
  deletePlainKeys(site);
  if (!shouldReport) return [];
  return [
    `The recovery key and ${quantity(hosts.length, 'host')} can decrypt the root key. Plain copies are deleted.`,
  ];
}
