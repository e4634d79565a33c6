import { existsSync, watch } from 'node:fs';
import { rm } from 'node:fs/promises';
import { startChild } from '@colonnade/embedded/servers';
import { isListening, killProcessGroup } from '@colonnade/test-support/salt';
import { waitFor } from '@colonnade/test-support/wait-for';
import type { MasterRoot } from './master-root.ts';

/** Stands in for systemd: the test restarts its own daemon. The file `unit/fail` makes the next restart fail. */
const SYSTEMCTL = `#!/bin/sh
case $1 in
  --version) printf "systemd 252\\n+PAM\\n" ;;
  show) echo "MainPID=$(cat ROOT/var/run/salt-master.pid)" ;;
  restart)
    ! rm ROOT/unit/fail 2>/dev/null || exit 1
    mkdir ROOT/unit/restart; while [ -e ROOT/unit/restart ]; do sleep 0.2; done ;;
esac
`;

/** Starts salt-master, and the minion web-1 with the role `web`. */
export async function startDaemons(root: MasterRoot): Promise<AsyncDisposable> {
  await using startup = new AsyncDisposableStack();
  const start = (name: string, configDir: string) =>
    startChild({
      command: root.resolvePath(`venv/bin/${name}`),
      args: ['-c', root.resolvePath(configDir), '-l', 'warning'],
      logFile: root.resolvePath(`${name}.out`),
      env: root.env,
      cwd: '/',
    });
  await root.write('venv/bin/systemctl', SYSTEMCTL);
  await root.write(
    'minion/minion',
    `id: web-1
root_dir: ROOT/minion
sock_dir: ROOT/minion/s
master: 127.0.0.1
master_port: ${root.ports.return}
grains: {roles: [web]}
enable_fqdns_grains: False
mine_enabled: False
acceptance_wait_time: 1
random_reauth_delay: 1
recon_default: 200
recon_max: 1000
`,
  );
  let master = await start('salt-master', 'etc/salt');
  startup.defer(() => killProcessGroup(master));
  await root.shell('mkdir unit');
  const request = root.resolvePath('unit/restart');
  const watcher = watch(root.resolvePath('unit'), async (_, name) => {
    if (name !== 'restart' || !existsSync(request)) return;
    await killProcessGroup(master);
    for (const port of Object.values(root.ports))
      await waitFor('a free port', async () => !(await isListening(port)));
    master = await start('salt-master', 'etc/salt');
    await rm(request, { recursive: true });
  });
  startup.defer(() => watcher.close());
  await waitFor(
    'salt-master',
    async () => master.exit !== undefined || (await isListening(root.ports.return)),
    { limitMs: 180_000 },
  );
  if (master.exit !== undefined) throw new Error(await root.read('salt-master.out'));
  const minion = await start('salt-minion', 'minion');
  startup.defer(() => killProcessGroup(minion));
  return startup.move();
}
