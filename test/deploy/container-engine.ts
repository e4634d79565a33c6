// Runs Docker on a simulated host. The engine never touches this machine's network, firewall or kernel settings.
import path from 'node:path';
import { installFromConda } from '@colonnade/test-support/conda';
import { unpackContainerTools } from './container-tools.ts';
import type { SimulatedHost } from './hosts.ts';
import type { Site } from './site.ts';

/**
 * The cgroup v1 controllers that Docker needs, for `startSite`. The host shares the other controllers with this machine,
 * so they are unmounted before Docker can create groups in them.
 */
export const CGROUP_CONTROLLERS = ['devices', 'freezer', 'pids'];

const PLUGIN = '/usr/local/lib/docker/cli-plugins/docker-compose';

const UNIT = `[Service]
Type=notify
Delegate=yes
KillMode=process
TasksMax=infinity
LimitNOFILE=17000
ExecStart=/usr/local/bin/dockerd --storage-driver overlay2 --exec-opt native.cgroupdriver=cgroupfs \\
  --bridge none --iptables=false --ip-forward=false --ip-masq=false --oom-score-adjust 0`;

/** Replaces the host's Node.js and servers with Docker and Compose, starts the engine, and loads the images. */
export async function startDockerEngine(
  { operator, hosts }: Site,
  host: SimulatedHost,
  archives: readonly string[],
): Promise<void> {
  const tools = await unpackContainerTools();
  const compose = await installFromConda('deployTools');
  const daemons = path.join(tools, 'root/usr/sbin');
  const ssh = `ssh ${hosts.ssh.join(' ')} ${host.address}`;
  await host.sh('mount -t tmpfs -o mode=755 tmpfs /usr/local; mkdir /usr/local/bin');
  await operator.run(`tar -c -C '${compose}' docker-compose -C '${daemons}' dockerd docker-proxy runc \\
  -C ../bin docker docker-init tini-static containerd containerd-shim-runc-v2 | ${ssh} tar -x -C /usr/local/bin`);
  await host.sh(`set -e
mkdir -p $(dirname ${PLUGIN}); ln -s /usr/local/bin/docker-compose ${PLUGIN}
findmnt -rn -t cgroup -o TARGET | grep -Ev '/(systemd|${CGROUP_CONTROLLERS.join('|')})$' | xargs -r umount
echo '${UNIT}' >/etc/systemd/system/docker.service
systemctl start docker || { journalctl -n 20 -u docker >&2; exit 1; }`);
  for (const archive of archives) await operator.run(`${ssh} docker load <'${archive}'`);
}

/** conda-forge's build of Compose calls its version "dev", so this wraps it in a script that reports a number. */
export async function stubComposeVersion(host: SimulatedHost): Promise<void> {
  await host.sh(`rm ${PLUGIN}; cat >${PLUGIN} <<'END'; chmod +x ${PLUGIN}
#!/bin/sh
[ "$*" != 'compose version' ] || exec echo 'Docker Compose version v5'
exec /usr/local/bin/docker-compose "$@"
END`);
}
