// When one of our own nats-servers needs a restart. Hosts and `colonnade start` run the rule here, and a pod, which has
// no Node.js, gets it as a shell script.
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { statfs } from 'node:fs/promises';
import http, { type IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import { NATS_RESTART_BRAKE, type NatsFault } from '@colonnade/contracts';

/** With details, a replica that is only behind can't hide a later error. */
const HEALTH_PATH = '/healthz?details=true';
/**
 * What a server reports after a failed write, until it restarts. One that is starting, stopping, catching up or without
 * a majority says something else, and no restart would help it.
 */
const WRITE_FAILURE = 'write error|JetStream not enabled';
/**
 * A server that started on a full disk may lack a stream until it restarts. It says the same of any stray folder, which
 * no restart would remove, so a name with a dot or a folder without `STREAM_FILE` doesn't count.
 */
const UNLOADED_STREAM = '"account":"([^"]+)","stream":"([^".]+)","error":"[^"]*could not be recovered';
const STREAM_FILE = 'meta.inf';
const ANSWER_TIMEOUT_S = 8;
/** Room for a few of a stream's blocks. With less, the server would fail again at once. */
const MIN_FREE_KIB = 32 * 1024;
/** The members of a cluster take turns by the clock, which works while they can't talk to each other. */
const TURN_S = 90;
/** A member restarts only this early in its turn, so that it is back before the next one begins. */
const TURN_OPEN_S = 45;

/** How many checks in a row must find a fault. */
export const CHECKS_TO_RESTART = 3;

type ClusterSeat = { index: number; members: number };

/** @returns undefined if the server works, isn't listening, or still has a full disk */
export async function findNatsFault(monitorPort: number, storeDir: string): Promise<NatsFault | undefined> {
  const fault = await askServer(monitorPort, storeDir);
  if (fault === undefined) return undefined;
  const disk = await statfs(storeDir).catch(() => undefined);
  return disk && disk.bavail * disk.bsize >= MIN_FREE_KIB * 1024 ? fault : undefined;
}

async function askServer(port: number, storeDir: string): Promise<NatsFault | undefined> {
  const signal = AbortSignal.timeout(ANSWER_TIMEOUT_S * 1000);
  try {
    const request = http.get({ host: '127.0.0.1', port, path: HEALTH_PATH, agent: false, signal });
    const [response] = (await once(
      request.on('error', () => {}),
      'response',
    )) as [IncomingMessage];
    const answer = await text(response);
    const lacksStream = answer
      .matchAll(new RegExp(UNLOADED_STREAM, 'gu'))
      .some(([, account, stream]) =>
        existsSync(`${storeDir}/jetstream/${account}/streams/${stream}/${STREAM_FILE}`),
      );
    return lacksStream || new RegExp(WRITE_FAILURE, 'u').test(answer) ? 'refused_writes' : undefined;
  } catch {
    return signal.aborted ? 'frozen' : undefined;
  }
}

export function isTurnToRestart({ index, members }: ClusterSeat, nowMs: number): boolean {
  const second = Math.floor(nowMs / 1000) % (TURN_S * members);
  return members === 1 || (Math.floor(second / TURN_S) === index && second % TURN_S < TURN_OPEN_S);
}

/**
 * Returns the rule as shell scripts, which need bash or Alpine's `nc`. `probe` fails while the server needs a restart,
 * has its turn and isn't held by the brake. It leaves the fault as the container's termination message. `onStart`
 * counts the restarts.
 * @param recordDir a folder that outlives the server's container
 */
export function renderRestartScripts(
  { monitorPort, storeDir, recordDir }: { monitorPort: number; storeDir: string; recordDir: string },
  { index, members }: ClusterSeat,
): { probe: string; onStart: string } {
  const { restarts, spanMs } = NATS_RESTART_BRAKE;
  const request = `printf "GET ${HEALTH_PATH} HTTP/1.0\\r\\n\\r\\n"`;
  const waitForTurn = `second=$((now % ${TURN_S * members} - ${TURN_S * index}))
[ $second -ge 0 ] && [ $second -lt ${TURN_OPEN_S} ] || pass
`;
  // The fault is recorded before the question, because the probe itself is killed if `nc` ignores its timeout.
  // A record that can't be written, as on a node with a full disk, must not fail the probe.
  const probe = `cd ${recordDir}; touch restarts; now=$(date +%s)
record() { [ ! -w /dev/termination-log ] || echo $1 >/dev/termination-log || :; }
pass() { rm -f fault; record; exit 0; }
${members === 1 ? '' : waitForTurn}[ "$(awk -v now=$now '$1 > now - ${spanMs / 1000} && $1 < now + ${spanMs / 1000}' restarts | wc -l)" -lt ${restarts} ] || pass
[ "$(df -Pk ${storeDir}/ | awk 'END { print $4 }')" -ge ${MIN_FREE_KIB} ] || pass
touch fault; record frozen
if command -v bash >/dev/null; then
  answer=$(bash -ec 'exec 3<>/dev/tcp/$0/${monitorPort}; ${request} >&3; read -r -d "" -t ${ANSWER_TIMEOUT_S} answer <&3 || :; echo "$answer"' 127.0.0.1) || pass
else
  answer=$(${request} | nc -w ${ANSWER_TIMEOUT_S} 127.0.0.1 ${monitorPort}) || pass
fi
[ -n "$answer" ] || { echo 'nats-server has stopped answering'; exit 1; }
streams=$(echo "$answer" | grep -oE '${UNLOADED_STREAM}' | awk -F'"' '{ print "${storeDir}/jetstream/" $4 "/streams/" $8 "/${STREAM_FILE}" }')
echo "$answer" | grep -E '${WRITE_FAILURE}' || { [ -n "$streams" ] && ls $streams 2>/dev/null | grep .; } || pass
record refused_writes; exit 1
`;
  const onStart = `[ ! -e ${recordDir}/fault ] || { rm ${recordDir}/fault; date +%s >>${recordDir}/restarts; }\n`;
  return { probe, onStart };
}
