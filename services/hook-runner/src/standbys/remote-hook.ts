import { randomUUID } from 'node:crypto';
import { addAbortListener } from 'node:events';
import { startJob } from '@colonnade/service-kit/jobs';
import { LEASE_LOST_GRACE_MS, TAKEOVER_MS } from '../leadership/lease.ts';
import type { HookOutcome } from '../run/run-hook.ts';
import { buildEmptyOutcome } from '../run/run-hooks.ts';
import type { RunnerMessage } from './messages.ts';

const RESERVE_TIMEOUT_MS = 5000;
const POLL_MS = 1000;

/** The leader's side of one hook on a standby. */
export type RemoteHook = {
  job: string;
  receive(message: RunnerMessage): void;
  reserve(hook: { run: string; hook: string; digest: string }): Promise<boolean>;
  /** @returns undefined if the standby certainly did not start the hook */
  start(variables: Record<string, string>, signal: AbortSignal): Promise<HookOutcome | undefined>;
};

export function createRemoteHook(host: string, send: (message: RunnerMessage) => void): RemoteHook {
  const job = randomUUID();
  const reserved = Promise.withResolvers<boolean>();
  const ended = Promise.withResolvers<HookOutcome | undefined>();
  /** Counts requests instead of seconds, so that a leader that stalls doesn't blame the standby. */
  let unanswered = 0;
  const giveUp = (): void =>
    ended.resolve(
      buildEmptyOutcome('unknown', `the standby on ${host} stopped responding; the hook was not run again`),
    );
  const poll = (): undefined => {
    unanswered += 1;
    if (unanswered * POLL_MS > TAKEOVER_MS) giveUp();
    else send({ kind: 'ask', job });
  };
  return {
    job,
    receive(message) {
      unanswered = 0;
      reserved.resolve(message.kind === 'reserved');
      if (message.kind === 'declined') ended.resolve(undefined);
      if (message.kind === 'ended') ended.resolve({ code: undefined, signal: undefined, ...message.end });
    },
    async reserve(hook) {
      using _timeout = setTimeout(() => reserved.resolve(false), RESERVE_TIMEOUT_MS);
      send({ kind: 'reserve', job, ...hook });
      return await reserved.promise;
    },
    async start(variables, signal) {
      send({ kind: 'start', job, variables });
      using timers = new DisposableStack();
      timers.adopt(
        startJob({ everyMs: POLL_MS, waitsFirst: true, run: poll }),
        (pollJob) => void pollJob.stop(),
      );
      using _stopping = addAbortListener(signal, () => {
        send({ kind: 'stop', job });
        timers.use(setTimeout(giveUp, LEASE_LOST_GRACE_MS + POLL_MS));
      });
      return await ended.promise;
    },
  };
}
