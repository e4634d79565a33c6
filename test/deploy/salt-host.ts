// Turns a simulated host into a Salt master that is laid out like the official packages, with the minion web-1.
import { execFile } from 'node:child_process';
import { realpath } from 'node:fs/promises';
import path from 'node:path';
import { promisify } from 'node:util';
import { ensureVenv, readRequirements } from '@colonnade/test-support/python';
import { copyRedisLibrary } from '@colonnade/test-support/salt';
import { tempDir } from '@colonnade/test-support/temp';
import { GENEROUS_BUDGET } from '../salt/installer/estate.ts';
import type { SimulatedHost } from './hosts.ts';

const CONFIG_FILES = {
  '/etc/salt/master': 'user: salt\nauto_accept: True\nworker_threads: 3\nenable_fqdns_grains: False\n',
  '/etc/salt/master.d/budget.conf': GENEROUS_BUDGET,
  '/etc/salt/minion': `id: web-1
master: 127.0.0.1
cachedir: /var/cache/salt/minion
enable_fqdns_grains: False
mine_enabled: False
acceptance_wait_time: 1
random_reauth_delay: 1
recon_default: 200
recon_max: 1000
`,
};

const quote = (text: string) => `'${text.replaceAll("'", `'\\''`)}'`;

const writeHostFile = (host: SimulatedHost, file: string, text: string): Promise<string> =>
  host.sh(`mkdir -p ${path.dirname(file)}; printf %s ${quote(text)} >${file}`);

/**
 * Copies Salt from the tools cache, with the redis package because the host can't reach PyPI, and starts both daemons.
 * @param files pillars and states, by their absolute path
 */
export async function startSaltOnHost(
  host: SimulatedHost,
  ssh: readonly string[],
  files: Readonly<Record<string, string>>,
): Promise<void> {
  const pins = await readRequirements(path.join(import.meta.dirname, '../salt/requirements-3008.txt'));
  const python = await ensureVenv('salt-3008', pins);
  const venv = path.join(python, '../..');
  const pythonPrefix = path.join(await realpath(python), '../..');
  const copy = (folder: string, destination: string) =>
    promisify(execFile)('bash', [
      '-c',
      `set -o pipefail; tar -c -C "$0" . | ssh "$@" "mkdir -p ${destination} && tar -x -C ${destination} && chmod 755 ${destination}"`,
      folder,
      ...ssh,
      host.address,
    ]);
  // The host shares this machine's /usr.
  if (!pythonPrefix.startsWith('/usr')) await copy(pythonPrefix, pythonPrefix);
  await copy(venv, venv);
  await using library = await tempDir('redis');
  await copyRedisLibrary(library.path);
  await copy(library.path, (await host.sh(`echo ${venv}/lib/python3.??/site-packages`)).trim());
  for (const [file, text] of Object.entries({ ...CONFIG_FILES, ...files }))
    await writeHostFile(host, file, text);
  for (const daemon of ['salt-master', 'salt-minion'])
    await writeHostFile(
      host,
      `/etc/systemd/system/${daemon}.service`,
      `[Service]\nExecStart=${venv}/bin/${daemon}\nEnvironment=LANG=C.UTF-8\nTimeoutStopSec=10\n`,
    );
  await host.sh(`set -e; echo 'salt:*:900:900::/var/cache/salt:/bin/false' >>/etc/passwd; echo salt:x:900: >>/etc/group
mkdir /opt/bin; cp -p ${venv}/bin/salt* /opt/bin`);
  await startSaltDaemons(host);
}

/** A simulated host doesn't do this by itself after a reboot. */
export async function startSaltDaemons(host: SimulatedHost): Promise<void> {
  await host.sh(`set -e; install -d -o salt /etc/salt/pki/master /var/cache/salt/master /var/log/salt /var/run/salt/master
mount --bind /opt/bin /usr/local/bin
chmod 1777 /dev/shm
systemctl daemon-reload; systemctl start salt-master salt-minion`);
}
