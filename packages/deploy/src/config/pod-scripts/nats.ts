import { renderRestartScripts } from '@colonnade/bus/restart-rule';
import {
  getStateDir,
  type Installation,
  listHostsRunningPart,
  shouldStopWithSigkill,
} from '../../installation.ts';
import { getConfigDir, type NatsPart } from '../../parts.ts';
import type { FileMap } from '../../text.ts';
import { renderGoExports } from '../nats.ts';

/** The scripts with which a nats-server's pod starts, stops and answers its liveness probe. */
export function buildNatsScripts(site: Installation, part: NatsPart, host: string): FileMap {
  const hosts = listHostsRunningPart(site, part);
  const { probe, onStart } = renderRestartScripts(
    {
      monitorPort: site.ports[`${part}Monitor`],
      storeDir: getStateDir(site, part),
      recordDir: getConfigDir(part),
    },
    { index: hosts.indexOf(host), members: hosts.length },
  );
  const scripts = buildStartAndStop(site, part);
  return { ...scripts, start: renderGoExports(part) + onStart + scripts.start, alive: probe };
}

function buildStartAndStop(site: Installation, part: NatsPart): FileMap {
  const dir = getConfigDir(part);
  const server = `nats-server -c ${dir}/nats.conf`;
  // A container's first process can't be killed from inside, so the shell keeps that place.
  if (shouldStopWithSigkill(site, part))
    return { start: `trap 'kill -KILL $!' TERM\n${server} &\nwait $!\n` };
  if (!site.isCluster) return { start: `exec ${server}\n` };
  return {
    start: `exec ${server} --pid ${dir}/pid\n`,
    stop: `# In lame duck mode, NATS passes on what it leads, and only then drops its clients. It ignores SIGTERM meanwhile.
kill -USR2 "$(cat ${dir}/pid)"
sleep 1
`,
  };
}
