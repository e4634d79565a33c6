import { type Installation, stopsByKill } from '../../installation.ts';
import { configDir, type NatsPart } from '../../parts.ts';
import type { Files } from '../../text.ts';

/** The scripts with which a nats-server's pod starts and stops. */
export function natsScripts(site: Installation, part: NatsPart): Files {
  const dir = configDir(part);
  const server = `nats-server -c ${dir}/nats.conf`;
  // A container's first process can't be killed from inside, so the shell keeps that place.
  if (stopsByKill(site, part)) return { start: `trap 'kill -KILL $!' TERM\n${server} &\nwait $!\n` };
  if (!site.isCluster) return {};
  return {
    start: `exec ${server} --pid ${dir}/pid\n`,
    stop: `# In lame duck mode, NATS passes on what it leads, and only then drops its clients. It ignores SIGTERM meanwhile.
kill -USR2 "$(cat ${dir}/pid)"
sleep 1
`,
  };
}
