import { randomUUID } from 'node:crypto';
import { addAbortListener } from 'node:events';
import { hostname } from 'node:os';
import path from 'node:path';
import type { Bus } from '@colonnade/bus';
import type { HookRunnerConfig } from '../config.ts';
import { readLease } from '../lead/lease.ts';
import { type Hook, listHooks } from '../run/list-hooks.ts';
import { type AssignedHook, type AssignedParts, acceptHook, SHARED_EVENT } from './assigned-hook.ts';
import { createDigests, type DigestOf } from './digests.ts';
import { followTerm } from './follow-term.ts';
import { type Mailbox, type Message, openMailbox } from './messages.ts';

/** Disposing of it waits for the running hooks. */
export type Assistant = AsyncDisposable & {
  /** Looks up the leader, and offers it this runner's slots. */
  offer(): Promise<void>;
};

type Parts = AssignedParts & {
  config: HookRunnerConfig;
  bus: Bus;
  /** Whether this runner takes new hooks from the leader. */
  mayAssist(): boolean;
  /** Aborted when a stopping runner terminates its remaining hooks. */
  stopHooks: AbortSignal;
};
type Reserve = Extract<Message, { kind: 'reserve' }>;

/** Runs hooks for whichever other runner leads, and terminates them when its term ends. */
export function openAssistant(parts: Parts): Assistant {
  const { config, bus, telemetry } = parts;
  const assigned = new Map<string, AssignedHook>();
  const digestOf = createDigests(telemetry.sharingFailed);
  const stopAll = (): void => {
    for (const one of assigned.values()) one.stop();
  };
  const reserve = async (from: string, asked: Reserve): Promise<void> => {
    const { job, run } = asked;
    const hook = await findSameHook(parts, digestOf, asked);
    if (hook === undefined || from !== term.current() || !parts.mayAssist())
      return mailbox.send(from, { kind: 'declined', job });
    const one = acceptHook(parts, { job, run, hook }, (message) => mailbox.send(from, message));
    assigned.set(job, one);
    await one.closed;
    assigned.delete(job);
  };
  const receive = (from: string, message: Message): void => {
    if (message.kind === 'reserve') reserve(from, message).catch(telemetry.sharingFailed);
    else if (message.kind !== 'offer') assigned.get(message.job)?.receive(message);
  };
  const opened = new DisposableStack();
  const term = opened.use(followTerm(stopAll));
  const mailbox: Mailbox = opened.use(openMailbox(parts, randomUUID(), receive));
  opened.use(addAbortListener(parts.stopHooks, stopAll));
  const sendOffer = (): void => {
    const leader = term.current();
    if (leader === undefined) return;
    const slots = parts.mayAssist() ? config.concurrency : 0;
    mailbox.send(leader, { kind: 'offer', host: config.hostName ?? hostname(), slots });
  };
  return {
    async offer() {
      term.note(await readLease(bus));
      if (mailbox.isRefused()) telemetry.sharingRefused();
      sendOffer();
    },
    async [Symbol.asyncDispose]() {
      sendOffer();
      await Promise.all(Array.from(assigned.values(), (one) => one.finish()));
      opened.dispose();
    },
  };
}

async function findSameHook(
  { config, telemetry }: Parts,
  digestOf: DigestOf,
  asked: Reserve,
): Promise<Hook | undefined> {
  const { hooks } = await listHooks(path.join(config.hooksDir, SHARED_EVENT), config.ignoredSuffixes);
  const hook = hooks.find(({ name }) => name === asked.hook);
  if (hook !== undefined && (await digestOf(hook.file)) === asked.digest) return hook;
  telemetry.hookDiffers(asked.hook);
  return undefined;
}
