import path from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { setTimeout as delay } from 'node:timers/promises';
import type { RunningServer } from '@colonnade/embedded/servers';
import { waitFor } from '@colonnade/test-support/wait-for';
import { type RunHistory, recordViolation } from './history.ts';
import { type FaultStep, type InjectedFault, isDegradation } from './schedule.ts';
import type { SystemUnderTest } from './system.ts';

const START_TIMEOUT_MS = 60_000;
const START_RETRY_MS = 200;
const DETECTION_WAIT = { limitMs: 20_000, everyMs: 100 };
const ELECTION_WAIT = { limitMs: 60_000, everyMs: 250 };
const PROBES_IN_A_ROW = 5;

/** Returns true if every minion gets its pillar and the API responds. */
type Probe = () => Promise<boolean>;

/** Injects a step's faults, and returns once they are over: processes are running again and links are restored. */
export async function injectFaults(
  step: FaultStep,
  system: SystemUnderTest,
  history: RunHistory,
  probe: Probe,
): Promise<void> {
  await Promise.all(
    step.faults.map((fault) =>
      isDegradation(fault.kind)
        ? injectDegradation(fault, system, history, probe)
        : injectFault(fault, system, history),
    ),
  );
}

/** Holds a fault until the affected processes have stood down, and every client is served without them. */
async function injectDegradation(
  { kind, target }: InjectedFault,
  system: SystemUnderTest,
  history: RunHistory,
  probe: Probe,
): Promise<void> {
  const degradation = system.degradations.find(
    (candidate) => candidate.kind === kind && candidate.target === target,
  );
  if (degradation === undefined) throw new Error(`unknown target: ${target}`);
  const previousCount = history.violations.length;
  const isServed = async () => {
    for (let count = 0; count < PROBES_IN_A_ROW; count += 1) if (!(await probe())) return false;
    return (await system.api.send('GET', '/generations')).status === 200;
  };
  await degradation.begin();
  try {
    await degradation.waitUntilAvoided();
    // Until it is noticed, a wrong clock makes valid grants and tokens look expired.
    const newViolations = history.violations.splice(previousCount);
    history.violations.push(
      ...newViolations.filter((violation) => kind !== 'skew' || violation.kind !== 'wrong refusal'),
    );
    await waitFor('the clients to be served', isServed, ELECTION_WAIT);
  } catch (error) {
    recordViolation(history, 'kept taking work', `${kind} ${target}: ${(error as Error).message}`);
  }
  await degradation.end();
}

async function injectFault(
  { kind, target, ms }: InjectedFault,
  system: SystemUnderTest,
  history: RunHistory,
): Promise<void> {
  if (kind === 'lock') return await holdLock(path.join(system.dir, target), ms);
  if (kind === 'kill-leader' || kind === 'pause-leader')
    return await failOver({ kind, target, ms }, system, history);
  if (kind === 'vanish') return await blackholeLink(target, system, history);
  if (kind === 'obstruct') {
    const obstacle = requireTarget(system.obstacles, target);
    await obstacle.raise();
    await delay(ms);
    return await obstacle.remove();
  }
  if (kind === 'cut' || kind === 'stall') {
    const link = requireTarget(system.links, target);
    if (kind === 'cut') link.cut();
    else link.stall();
    await delay(ms);
    return link.heal();
  }
  const part = requireTarget(system.parts, target);
  if (kind === 'pause') {
    await part.kill('SIGSTOP');
    await delay(ms);
    return await part.kill('SIGCONT');
  }
  if (target.startsWith('nats')) history.natsStoppedAtMs.push(Date.now());
  if (kind === 'kill') {
    await part.kill('SIGKILL');
    await delay(ms);
  }
  await restartWithRetry(target, part, history);
}

/** Drops a link's packets until its connections are abandoned. */
async function blackholeLink(target: string, system: SystemUnderTest, history: RunHistory): Promise<void> {
  const link = requireTarget(system.links, target);
  // NATS must notice the loss too, or it keeps sending requests to the lost client. Redis need not, because it only
  // sends replies.
  const sockets = link
    .vanish()
    .flatMap(({ clientSocket, serverSocket }) =>
      target.endsWith('-nats') ? [clientSocket, serverSocket] : [clientSocket],
    );
  const isNoticed = () => sockets.every(({ destroyed }) => destroyed);
  await waitFor(`the silence of ${target} to be noticed`, isNoticed, DETECTION_WAIT).catch((error: Error) =>
    recordViolation(history, 'unnoticed', error.message),
  );
}

/** Kills or pauses a group's leader until another server has been leading for `ms`. */
async function failOver(
  { kind, target, ms }: InjectedFault,
  system: SystemUnderTest,
  history: RunHistory,
): Promise<void> {
  const findLeader = requireTarget(system.leaders, target);
  const leader = await waitFor(`a leader of ${target}`, () => findLeader(), ELECTION_WAIT);
  const isKilled = kind === 'kill-leader';
  if (isKilled && target === 'nats') history.natsStoppedAtMs.push(Date.now());
  await leader.kill(isKilled ? 'SIGKILL' : 'SIGSTOP');
  const isReplaced = async () => ((await findLeader(leader)) ?? leader) !== leader;
  await waitFor(`another leader of ${target}`, isReplaced, ELECTION_WAIT).catch((error: Error) =>
    recordViolation(history, 'no recovery', error.message),
  );
  await delay(ms);
  await (isKilled ? restartWithRetry(target, leader, history) : leader.kill('SIGCONT'));
}

/** Restarts a component as a supervisor would, retrying if it exits during startup. */
async function restartWithRetry(name: string, part: RunningServer, history: RunHistory): Promise<void> {
  const deadlineMs = performance.now() + START_TIMEOUT_MS;
  for (;;) {
    const failure = await part.restart().then(
      () => undefined,
      (error: Error) => error,
    );
    if (failure === undefined) return watchForCrash(name, part, history);
    if (performance.now() > deadlineMs) throw new Error(`could not restart ${name}`, { cause: failure });
    await delay(START_RETRY_MS);
  }
}

/** Records a violation and restarts the process if it exits unexpectedly. */
export function watchForCrash(name: string, part: RunningServer, history: RunHistory): void {
  void part.waitForUnexpectedExit().then(({ code, signal }) => {
    recordViolation(history, 'ended by itself', `${name}: ${signal ?? `exit code ${code}`}`);
    restartWithRetry(name, part, history).catch((error: Error) =>
      recordViolation(history, 'no recovery', error.message),
    );
  });
}

/** Holds the file's write lock, as a backup or someone in a SQLite shell might. */
async function holdLock(file: string, ms: number): Promise<void> {
  const database = new DatabaseSync(file, { timeout: 5000 });
  try {
    database.exec('BEGIN IMMEDIATE');
    await delay(ms);
    database.exec('ROLLBACK');
  } finally {
    database.close();
  }
}

function requireTarget<T>(map: ReadonlyMap<string, T>, name: string): T {
  const target = map.get(name);
  if (target === undefined) throw new Error(`unknown target: ${name}`);
  return target;
}
