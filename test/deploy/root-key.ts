// Helpers for protecting the root key with a simulated host's TPM.
import assert from 'node:assert/strict';
import { appendFile } from 'node:fs/promises';
import { buildSwtpmArgs, createRecoveryKey, formatTpmVariable } from '@colonnade/test-support/protectors';
import { waitFor } from '@colonnade/test-support/wait-for';
import type { SimulatedHost } from './hosts.ts';
import { LONG_WAIT, type Site } from './site.ts';

const TPM_DIR = '/var/lib/swtpm';
/** Clients connect through this folder. `socket` belongs to swtpm, and `socket.ctrl` to the manager below. */
const CLIENT_DIR = `${TPM_DIR}/front`;

/**
 * systemd leaves its sessions open, and a TPM has room for only three. On a real host, the kernel's /dev/tpmrm0 closes
 * them. Here, this manager closes them with TPM2_FlushContext whenever a client connects to the control socket, which
 * every client does first.
 */
const MANAGER_SCRIPT = `const { connect, createServer } = require('node:net');
process.on('uncaughtException', console.error);
createServer((client) => {
  const tpm = connect('${TPM_DIR}/socket');
  const handles = ['02', '03', '80'].flatMap((kind) => ['0', '1', '2'].map((slot) => kind + '00000' + slot));
  tpm.on('close', () => client.pipe(connect('${TPM_DIR}/socket.ctrl')).pipe(client));
  (function flush() {
    if (handles.length === 0) return tpm.destroy();
    tpm.once('data', flush).write(Buffer.from('80010000000e00000165' + handles.pop(), 'hex'));
  })();
}).listen('${CLIENT_DIR}/socket.ctrl');
`;

/** Gives a host a new software TPM for systemd and SSH commands to use, destroying any earlier one. */
export async function installTpm(host: SimulatedHost): Promise<void> {
  await host.sh(`set -e
[ ! -d ${TPM_DIR} ] || systemctl stop swtpm tpm-manager
rm -rf ${TPM_DIR}; mkdir -p ${CLIENT_DIR}; ln -s ../socket ${CLIENT_DIR}/socket
echo ${btoa(MANAGER_SCRIPT)} | base64 -d >${TPM_DIR}/manager.cjs
cd /etc/systemd
printf '[Service]\\nExecStart=/usr/bin/swtpm ${buildSwtpmArgs(TPM_DIR).join(' ')}\\n' >system/swtpm.service
printf '[Service]\\nExecStart=/usr/local/bin/node ${TPM_DIR}/manager.cjs\\n' >system/tpm-manager.service
printf '[Manager]\\nManagerEnvironment=${formatTpmVariable(CLIENT_DIR)}\\nDefaultEnvironment=${formatTpmVariable(CLIENT_DIR)}\\n' >system.conf
systemctl daemon-reload; systemctl start swtpm tpm-manager
grep -q SetEnv /etc/sshd_config || { echo 'SetEnv ${formatTpmVariable(CLIENT_DIR)}' >>/etc/sshd_config; systemctl kill --kill-who=main --signal=HUP sshd; }`);
  const sockets = [TPM_DIR, CLIENT_DIR].flatMap((dir) => [
    `[ -S ${dir}/socket ]`,
    `[ -S ${dir}/socket.ctrl ]`,
  ]);
  await waitFor(
    'the TPM',
    () => host.sh([...sockets, 'printenv SYSTEMD_TPM2_DEVICE'].join(' && ')),
    LONG_WAIT,
  );
}

/** Adds `root_key` with a TPM to `colonnade.yaml`. The recovery key goes in the file `recovery`. */
async function addTpmToConfig({ operator }: Site): Promise<void> {
  const recovery = await createRecoveryKey(operator.resolvePath('recovery'));
  await appendFile(
    operator.resolvePath('colonnade.yaml'),
    `root_key: {recovery: [${recovery}], tpm: true}\n`,
  );
}

/** Searches for the key in the operator's secrets and other `folders`, and in a host's files and journal. */
export async function assertNoKeyCopy(
  { operator }: Site,
  host: SimulatedHost,
  key: string,
  folders = '',
): Promise<void> {
  const search = (paths: string) => `grep -rlF -D skip -e ${key} ${paths} || [ $? = 1 ]`;
  assert.equal(await operator.run(search(`secrets ${folders}`)), '');
  assert.equal(await host.sh(search('/etc/colonnade /etc/systemd /var/lib/colonnade/crypto-kms')), '');
  assert.ok(!(await host.sh('journalctl --no-pager -o verbose')).includes(key));
}

/**
 * Protects a single-host installation's plain root key with the TPM, and checks that the secret `password` is still
 * readable.
 */
export async function protectWithTpm(site: Site, host: SimulatedHost): Promise<void> {
  const { operator } = site;
  const key = (await operator.run('cat secrets/root-key')).trim();
  await installTpm(host);
  await addTpmToConfig(site);
  const output = await operator.run('colonnade deploy apply --recovery-key recovery 2>&1');
  assert.match(output, /The recovery key and 1 host can decrypt the root key\. Plain copies are deleted\./u);
  assert.ok(!output.includes(key));
  await assertNoKeyCopy(site, host, key);
  await site.retryCommand('colonnade pillar reveal password --root');
  assert.equal((await operator.run('age -d -i recovery secrets/root-key.age')).trim(), key);
}
