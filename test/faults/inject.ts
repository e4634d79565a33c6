import path from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { setTimeout as delay } from 'node:timers/promises';
import type { RunningServer } from '@colonnade/embedded/servers';
import { waitFor } from '../support/wait-for.ts';
import { type History, violate } from './history.ts';
import type { Fault, Step } from './schedule.ts';
import type { System } from './system.ts';

const START_LIMIT_MS = 60_000;
const START_AGAIN_MS = 200;
const NOTICE = { limitMs: 20_000, everyMs: 100 };
const ELECTION = { limitMs: 60_000, everyMs: 250 };

/** Does what a step says and returns when every fault of it is over: processes run again, connections may stand. */
export async function carryOut(step: Step, system: System, history: History): Promise<void> {
  await Promise.all(step.faults.map((fault) => carryOutOne(fault, system, history)));
}

async function carryOutOne({ kind, target, ms }: Fault, system: System, history: History): Promise<void> {
  if (kind === 'lock') return await holdLock(path.join(system.dir, target), ms);
  if (kind === 'kill-leader' || kind === 'pause-leader')
    return await failOver({ kind, target, ms }, system, history);
  if (kind === 'vanish') return await vanish(target, system, history);
  if (kind === 'cut' || kind === 'stall') {
    const link = found(system.links, target);
    if (kind === 'cut') link.cut();
    else link.stall();
    await delay(ms);
    return link.heal();
  }
  const part = found(system.parts, target);
  if (kind === 'pause') {
    await part.kill('SIGSTOP');
    await delay(ms);
    return await part.kill('SIGCONT');
  }
  if (target.startsWith('nats')) history.natsEndedAtMs.push(Date.now());
  if (kind === 'kill') {
    await part.kill('SIGKILL');
    await delay(ms);
  }
  await bringBack(target, part, history);
}

/** Lets a link's packets vanish until its connections are given up. */
async function vanish(target: string, system: System, history: History): Promise<void> {
  const link = found(system.links, target);
  // NATS must notice too, or it keeps sending requests to the lost client. Redis sends nothing unasked.
  const sockets = link.vanish().flatMap(({ near, far }) => (target.endsWith('-nats') ? [near, far] : [near]));
  const isNoticed = () => sockets.every(({ destroyed }) => destroyed);
  await waitFor(`the silence of ${target} to be noticed`, isNoticed, NOTICE).catch((error: Error) =>
    violate(history, 'unnoticed', error.message),
  );
}

/** Takes the leader of a group away until another server has led for `ms`. */
async function failOver({ kind, target, ms }: Fault, system: System, history: History): Promise<void> {
  const findLeader = found(system.leaders, target);
  const leader = await waitFor(`a leader of ${target}`, () => findLeader(), ELECTION);
  const isKilled = kind === 'kill-leader';
  if (isKilled && target === 'nats') history.natsEndedAtMs.push(Date.now());
  await leader.kill(isKilled ? 'SIGKILL' : 'SIGSTOP');
  const isReplaced = async () => ((await findLeader(leader)) ?? leader) !== leader;
  await waitFor(`another leader of ${target}`, isReplaced, ELECTION).catch((error: Error) =>
    violate(history, 'no recovery', error.message),
  );
  await delay(ms);
  await (isKilled ? bringBack(target, leader, history) : leader.kill('SIGCONT'));
}

/** Starts a part again as a supervisor does, once more if it ends while it starts. */
async function bringBack(name: string, part: RunningServer, history: History): Promise<void> {
  const untilMs = performance.now() + START_LIMIT_MS;
  for (;;) {
    const fault = await part.restart().then(
      () => undefined,
      (error: Error) => error,
    );
    if (fault === undefined) return watchEnd(name, part, history);
    if (performance.now() > untilMs) throw new Error(`${name} does not start again`, { cause: fault });
    await delay(START_AGAIN_MS);
  }
}

/** A process that ends without having been told to is a violation, and is started again. */
export function watchEnd(name: string, part: RunningServer, history: History): void {
  void part.endedByItself().then(({ code, signal }) => {
    violate(history, 'ended by itself', `${name}: ${signal ?? `exit code ${code}`}`);
    bringBack(name, part, history).catch((error: Error) => violate(history, 'no recovery', error.message));
  });
}

/** Another program holds the file's write lock, as a backup or a person with a shell might. */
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

function found<T>(map: ReadonlyMap<string, T>, name: string): T {
  const one = map.get(name);
  if (one === undefined) throw new Error(`there is no ${name}`);
  return one;
}
