// The job that runs `backup run` on a host.

import { shellQuote } from '@colonnade/contracts/shell-quote';
import { KEY_COMMAND_TIMEOUT_S } from '@colonnade/keyring';
import { hasRootKeyOnHost, isSecondBackupHost } from '../backup/hosts.ts';
import { parseSchedule } from '../backup/schedule.ts';
import { getBackupConfig, hasEncryptedBackups } from '../backup/schema.ts';
import { EXTERNAL_MONGODB_CA_FILE } from '../config/external-mongodb.ts';
import { buildHostOperator } from '../config/host-operator.ts';
import { getKeyCommandSetting, getTpmFileName, TPM_DIR } from '../config/root-key.ts';
import { buildServiceFiles } from '../config/services.ts';
import { getHostRuntime } from '../hosts/install.ts';
import type { Installation } from '../installation.ts';
import { getConfigDir } from '../parts.ts';
import { findKeyId, listRootKeysInUse, type RootKeyName } from '../root-key/keys.ts';
import { getRootKeyScriptName, type HostJob } from './job.ts';
import { TAKE_LOCK_SCRIPT } from './lock.ts';

/** Starts over with the lock, because an `apply` may have replaced this script while it waited. */
const PRELUDE = `if [ $# = 0 ]; then
${TAKE_LOCK_SCRIPT}
exec sh -e "$0" locked
fi
`;

/** `send` runs as root and without a sandbox, so that it finds root's own configuration and can write to any mount. */
const SERVICE = `TimeoutStartSec=12h
KillMode=mixed
# systemd deletes the unencrypted copy, however the job ends. /tmp may be in memory.
PrivateTmp=yes
Environment=TMPDIR=/var/tmp
`;

/** Keeps the two hosts of a cluster from reading everything at the same time. */
const SECOND_HOST_DELAY_MINUTES = 30;

/** These commands may contain credentials for the key. The job's own script has what it needs, where crypto-kms runs. */
const NO_COMMANDS = { wrap: 'false', unwrap: 'false' };

export function buildBackupJob(site: Installation, host: string, releaseDir: string): HostJob {
  const { secrets, config } = site;
  const { backup, root_key, sign_in } = config;
  const keyNames = listRootKeysInUse(site);
  const secretNames = [
    'ca.crt',
    ...['backup', 'provisioner'].map((user) => `${user}.nk`),
    // pillar-api answers its readiness probe only to a proxy.
    `proxy-${host}.crt`,
    `proxy-${host}.key`,
    ...(config.exchange ? ['exchange-key'] : []),
    ...(site.isCluster ? ['mongodb-admin'] : []),
    ...(config.mongodb ? [EXTERNAL_MONGODB_CA_FILE].filter(secrets.has) : []),
    ...(root_key && hasEncryptedBackups(config) ? keyNames.map((name) => `${name}.age`) : []),
  ];
  const delayMinutes = isSecondBackupHost(site, host) ? SECOND_HOST_DELAY_MINUTES : 0;
  return {
    name: 'backup',
    host,
    args: ['backup', 'run'],
    timer: `OnCalendar=${parseSchedule(getBackupConfig(config).at, delayMinutes).onCalendar}\nPersistent=yes\n`,
    service: SERVICE,
    isRoot: true,
    config: { backup, root_key: root_key?.unwrap ? { ...root_key, ...NO_COMMANDS } : root_key, sign_in },
    secrets: Object.fromEntries([
      ...secretNames.map((name) => [name, secrets.get(name)]),
      ['operator.nk', buildHostOperator(site).seed],
      ...keyNames.map((name) => [`${name}.id`, findKeyId(site, name)]),
    ]),
    files: Object.fromEntries(
      (hasRootKeyOnHost(site, host) ? keyNames : []).map((name) => [
        getRootKeyScriptName(name),
        buildKeyScript(site, host, name, releaseDir),
      ]),
    ),
    prelude: PRELUDE,
  };
}

/** Returns a script that gets a root key from where crypto-kms does, and prints it. The job has no copy of its own. */
function buildKeyScript(site: Installation, host: string, name: RootKeyName, releaseDir: string): string {
  const { root_key } = site.config;
  if (root_key === undefined) return `cat ${getConfigDir('crypto-kms')}/kms-${name}\n`;
  if (root_key.tpm) return `systemd-creds decrypt ${TPM_DIR}/${getTpmFileName(site, name)} -\n`;
  const unwrap = `exec timeout ${KEY_COMMAND_TIMEOUT_S} sh -c "$${getKeyCommandSetting(name)}" </dev/null\n`;
  const { start = '' } = buildServiceFiles(site, 'crypto-kms', host, unwrap);
  // As root, `unwrap` could leave files that crypto-kms cannot open. The settings go through a pipe, because other
  // accounts can see arguments.
  return `printf %s ${shellQuote(start)} |
  ${getHostRuntime(site, host).runShell('crypto-kms', releaseDir)}
`;
}
