// Restarts the nats-servers of the host that it runs on, if they need it.
import { readNatsRestarts, repairNatsServer, writeNatsRestarts } from '@colonnade/bus/repair';
import { isTurnToRestart } from '@colonnade/bus/restart-rule';
import { ColonnadeError, type NatsRestarts } from '@colonnade/contracts';
import { HOST_NATS_RESTARTS_FILE } from '@colonnade/contracts/host-folder';
import { GROWTH_MARK_FILE } from './grow/mark.ts';
import { RESTORE_MARK_FILE } from './history/host-records.ts';
import { getHostRuntime } from './hosts/install.ts';
import { runOnHost } from './hosts/shell.ts';
import { getStateDir, type Installation, listHostsRunningPart, listPartsOnHost } from './installation.ts';
import { EXIT_IF_LOCKED_SCRIPT } from './jobs/lock.ts';
import { probePort } from './notify/observe.ts';
import { isNats, type NatsPart } from './parts.ts';
import { UPGRADE_MARK_FILE } from './upgrade/mark.ts';

/** A member that isn't listening may be starting. It may also be down for days, so the others wait only this long. */
const PEER_WAIT_MS = 300_000;

const MARK_FILES = [UPGRADE_MARK_FILE, RESTORE_MARK_FILE, GROWTH_MARK_FILE];
/** A change that is still running also holds the lock. One that was abandoned must not end repairs permanently. */
const MARK_MINUTES = 24 * 60;

/**
 * @returns the restarts of the past hour
 * @throws ColonnadeError `misconfigured` outside a job's folder
 */
export async function repairHost(site: Installation): Promise<NatsRestarts[]> {
  const host = site.jobHost;
  if (host === undefined)
    throw new ColonnadeError(
      'misconfigured',
      'only a host can repair itself: run "systemctl start colonnade-repair" there, or "colonnade deploy apply" here',
    );
  const previous = await readNatsRestarts(HOST_NATS_RESTARTS_FILE);
  const parts = listPartsOnHost(site, host).filter(isNats);
  const findRecord = (part: NatsPart) => previous.find(({ server }) => server === part);
  const records = await Promise.all(parts.map((part) => repairPart(site, host, part, findRecord(part))));
  await writeNatsRestarts(HOST_NATS_RESTARTS_FILE, records);
  return records.filter((record) => record !== undefined);
}

async function repairPart(
  site: Installation,
  host: string,
  part: NatsPart,
  previous: NatsRestarts | undefined,
) {
  const runtime = getHostRuntime(site, host);
  const readPid = runtime.readPid(part);
  const pid = await runOnHost(site, host, readPid);
  if (!/^[1-9]\d*$/u.test(pid)) return previous && { ...previous, is_braked: false };
  const members = listHostsRunningPart(site, part);
  const startedMs = performance.now();
  const hasTurn = async () => {
    const peers = members.filter((member) => member !== host);
    const states = await Promise.all(peers.map((peer) => probePort(peer, site.ports[part])));
    if (states.includes('closed') && performance.now() - startedMs < PEER_WAIT_MS) return false;
    return isTurnToRestart({ index: members.indexOf(host), members: members.length }, Date.now());
  };
  // The process must still be the one that was checked. Unlike a restart, a signal can't start a stopped unit.
  const killScript = `${EXIT_IF_LOCKED_SCRIPT}
[ -z "$(find ${MARK_FILES.join(' ')} -mmin -${MARK_MINUTES} 2>/dev/null)" ] && [ "$(${readPid})" = ${pid} ] || exit 0
${runtime.kill(part, pid)} || true; echo killed`;
  const kill = async () => {
    if ((await runOnHost(site, host, killScript)) === 'killed') return true;
    site.print(`${part} is left alone, because of a backup, restore, apply or stop that has not finished`);
    return false;
  };
  const target = {
    server: part,
    monitorPort: site.ports[`${part}Monitor`],
    storeDir: getStateDir(site, part),
    hasTurn,
    kill,
  };
  return await repairNatsServer(target, previous, { signal: site.signal, report: site.print });
}
