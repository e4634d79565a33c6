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
import { deletePlainKeys, IF_GONE, plainKeysOf } from './protect.ts';

/**
 * Verifies that every crypto-kms host can decrypt the protected keys, before any running process is changed. With a
 * recovery key, the keys are first stored in the TPMs.
 * @throws ColonnadeError `misconfigured` for the first host that cannot
 */
export async function proveRootKeys(site: Installation, release: Release): Promise<void> {
  const { root_key } = site.description;
  if (root_key === undefined) return;
  await markNewHosts(site);
  // The release contains the recipes.
  await uploadRelease(site, release);
  // Try one host at a time, because a wrong PIN from three hosts would lock an HSM.
  for (const host of reachable(site, hostsOf(site, 'crypto-kms'))) {
    try {
      if (root_key.tpm && site.recoveryKey !== undefined) await giveToTpm(site, host, release);
      await proveOn(site, host, release);
    } catch (thrown) {
      site.signal.throwIfAborted();
      const advice =
        site.recoveryKey === undefined ? 'For a new host, TPM or HSM, add --recovery-key FILE' : IF_GONE;
      throw new ColonnadeError(
        'misconfigured',
        `nothing was restarted: a host cannot decrypt the root key. ${withoutKeys(messageOf(thrown))}. ${advice}`,
      );
    }
    site.say(`${host}: can decrypt the root key`);
  }
}

async function giveToTpm(site: Installation, host: string, { folder }: Release): Promise<void> {
  const pcrs = site.description.root_key?.pcrs?.join('+') ?? '';
  for (const name of rootKeysInUse(site)) {
    const script = `sh ${folder}/${RECIPES}/tpm.sh ${TPM_DIR}/${tpmFileOf(site, name)} ${pcrs}
rm -f ${TPM_FAULT_FILE}`;
    await runOn(site, host, script, openRootKey(site, name));
  }
}

/**
 * Test-decrypts the keys on one host. Only each key's `digest` leaves the sandbox, and because printf is a shell
 * builtin, the key never appears in a process's arguments.
 */
async function proveOn(site: Installation, host: string, release: Release): Promise<void> {
  const lines = rootKeysInUse(site).map(
    (
      name,
    ) => `key=$(timeout ${KEY_COMMAND_LIMIT_S} sh -c "$${commandSettingOf(name)}") || { echo "(exit code $?)" >&2; exit 1; }
printf '"%s"' "$key" | sha256sum | cut -c 1-12\n`,
  );
  const files = serviceFiles(site, 'crypto-kms', host, lines.join(''));
  const printed = await runTrial(site, { part: 'crypto-kms', host }, release, files);
  if (printed !== keyIdsOf(site).join('\n'))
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
  const kept = tpmFilesOf(site).map((file) => `! -name ${file}`);
  const script = `[ ! -d ${TPM_DIR} ] || find ${TPM_DIR} -name 'root-key-*' ${kept.join(' ')} -delete`;
  await Promise.all(hosts.map((host) => runOn(site, host, script)));
  const isNews = site.recoveryKey !== undefined || plainKeysOf(site).length > 0;
  deletePlainKeys(site);
  if (!isNews) return [];
  return [
    `The recovery key and ${quantity(hosts.length, 'host')} can decrypt the root key. Plain copies are deleted.`,
  ];
}
