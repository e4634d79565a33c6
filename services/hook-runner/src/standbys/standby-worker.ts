import { randomUUID } from 'node:crypto';
import { addAbortListener } from 'node:events';
import { hostname } from 'node:os';
import path from 'node:path';
import type { Bus } from '@colonnade/bus';
import type { HookRunnerConfig } from '../config.ts';
import { readLease } from '../leadership/lease.ts';
import { type Hook, listHooks } from '../run/list-hooks.ts';
import {
  type AssignedHook,
  type AssignedHookDeps,
  acceptHook,
  STANDBY_ELIGIBLE_EVENT,
} from './assigned-hook.ts';
import { followLeaderTerm } from './follow-term.ts';
import { createHookDigestReader, type HookDigestReader } from './hook-digests.ts';
import { type Mailbox, openMailbox, type RunnerMessage } from './messages.ts';

/** Disposing of it waits for the running hooks. */
export type StandbyWorker = AsyncDisposable & {
  /** Looks up the leader, and offers it this runner's slots. */
  offer(): Promise<void>;
};

type Deps = AssignedHookDeps & {
  config: HookRunnerConfig;
  bus: Bus;
  /** Whether this runner takes new hooks from the leader. */
  canAssist(): boolean;
  /** Aborted when a stopping runner terminates its remaining hooks. */
  stopHooks: AbortSignal;
};
type ReserveMessage = Extract<RunnerMessage, { kind: 'reserve' }>;

/** Runs hooks for whichever other runner leads, and terminates them when its term ends. */
export function openStandbyWorker(deps: Deps): StandbyWorker {
  const { config, bus, telemetry } = deps;
  const assigned = new Map<string, AssignedHook>();
  const readDigest = createHookDigestReader(telemetry.sharingFailed);
  const stopAll = (): void => {
    for (const assignedHook of assigned.values()) assignedHook.stop();
  };
  const reserve = async (from: string, request: ReserveMessage): Promise<void> => {
    const { job, run } = request;
    const hook = await findIdenticalHook(deps, readDigest, request);
    if (hook === undefined || from !== term.current() || !deps.canAssist())
      return mailbox.send(from, { kind: 'declined', job });
    const assignedHook = acceptHook(deps, { job, run, hook }, (message) => mailbox.send(from, message));
    assigned.set(job, assignedHook);
    await assignedHook.closed;
    assigned.delete(job);
  };
  const receive = (from: string, message: RunnerMessage): void => {
    if (message.kind === 'reserve') reserve(from, message).catch(telemetry.sharingFailed);
    else if (message.kind !== 'offer') assigned.get(message.job)?.receive(message);
  };
  const resources = new DisposableStack();
  const term = resources.use(followLeaderTerm(stopAll));
  const mailbox: Mailbox = resources.use(openMailbox(deps, randomUUID(), receive));
  resources.use(addAbortListener(deps.stopHooks, stopAll));
  const sendOffer = (): void => {
    const leader = term.current();
    if (leader === undefined) return;
    const slots = deps.canAssist() ? config.concurrency : 0;
    mailbox.send(leader, { kind: 'offer', host: config.hostName ?? hostname(), slots });
  };
  return {
    async offer() {
      term.recordLease(await readLease(bus));
      sendOffer();
    },
    async [Symbol.asyncDispose]() {
      sendOffer();
      await Promise.all(Array.from(assigned.values(), (assignedHook) => assignedHook.finish()));
      resources.dispose();
    },
  };
}

async function findIdenticalHook(
  { config, telemetry }: Deps,
  readDigest: HookDigestReader,
  request: ReserveMessage,
): Promise<Hook | undefined> {
  const { hooks } = await listHooks(path.join(config.hooksDir, STANDBY_ELIGIBLE_EVENT), config);
  const hook = hooks.find(({ name }) => name === request.hook);
  if (hook !== undefined && (await readDigest(hook.file)) === request.digest) return hook;
  telemetry.hookDiffers(request.hook);
  return undefined;
}
