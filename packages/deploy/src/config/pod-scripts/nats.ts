import { type Installation, shouldStopWithSigkill } from '../../installation.ts';
import { getConfigDir, type NatsPart } from '../../parts.ts';
import type { FileMap } from '../../text.ts';

/** The scripts with which a nats-server's pod starts and stops. */
export function buildNatsScripts(site: Installation, part: NatsPart): FileMap {
  const dir = getConfigDir(part);
  const server = `nats-server -c ${dir}/nats.conf`;
  // A container's first process can't be killed from inside, so the shell keeps that place.
  if (shouldStopWithSigkill(site, part))
    return { start: `trap 'kill -KILL $!' TERM\n${server} &\nwait $!\n` };
  if (!site.isCluster) return {};
  return {
    start: `exec ${server} --pid ${dir}/pid\n`,
    stop: `# In lame duck mode, NATS passes on what it leads, and only then drops its clients. It ignores SIGTERM meanwhile.
kill -USR2 "$(cat ${dir}/pid)"
sleep 1
`,
  };
}
