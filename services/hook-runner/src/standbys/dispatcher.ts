import type { Bus } from '@colonnade/bus';
import { ColonnadeError } from '@colonnade/contracts';
import type { HookRunnerConfig } from '../config.ts';
import type { Hook } from '../run/list-hooks.ts';
import type { HookSlot } from '../run/run-hooks.ts';
import type { Telemetry } from '../telemetry.ts';
import { createHookDigestReader } from './hook-digests.ts';
import { openMailbox } from './messages.ts';
import { createRemoteHook, type RemoteHook } from './remote-hook.ts';
import { createSlotPool, type RunnerSlot, type Standby } from './slot-pool.ts';

export type HookDispatcher = Disposable & {
  /** Returns how many hooks all runners together can run at once. */
  capacity(): number;
  /**
   * Reserves a slot for a hook, on the leader if no standby accepts it.
   * @throws ColonnadeError `unavailable` if the leader is stopping
   */
  reserveSlot(run: string, hook: Hook): Promise<HookSlot>;
};

type Deps = { config: Pick<HookRunnerConfig, 'concurrency'>; bus: Bus; telemetry: Telemetry };

/** Spreads the leader's `external-event` hooks over itself and the standbys that offer to run them. */
export function openDispatcher(
  deps: Deps,
  term: string,
  stop: { intake: AbortSignal; hooks: AbortSignal },
): HookDispatcher {
  const slots = createSlotPool(deps.config.concurrency, deps.telemetry);
  const readDigest = createHookDigestReader(deps.telemetry.sharingFailed);
  const remotes = new Map<string, RemoteHook>();
  const mailbox = openMailbox(deps, term, (from, message) => {
    if (message.kind === 'offer') slots.recordOffer(from, message);
    else remotes.get(message.job)?.receive(message);
  });
  const openRemote = (
    { address, host }: Standby,
    slot: RunnerSlot,
  ): HookSlot & Pick<RemoteHook, 'reserve'> => {
    const remote = createRemoteHook(host, (message) => mailbox.send(address, message));
    remotes.set(remote.job, remote);
    return {
      reserve: remote.reserve,
      runOnStandby: (variables) => remote.start(variables, stop.hooks),
      [Symbol.dispose]() {
        mailbox.send(address, { kind: 'release', job: remote.job });
        remotes.delete(remote.job);
        slot[Symbol.dispose]();
      },
    };
  };
  const reserveSlot: HookDispatcher['reserveSlot'] = async (run, hook) => {
    const digest = await readDigest(hook.file);
    const slot = await slots.acquire(digest === undefined ? undefined : hook.name);
    if (stop.intake.aborted) {
      slot[Symbol.dispose]();
      throw new ColonnadeError('unavailable', 'hook-runner is stopping');
    }
    if (slot.standby === undefined || digest === undefined) return slot;
    const remote = openRemote(slot.standby, slot);
    if (await remote.reserve({ run, hook: hook.name, digest })) return remote;
    slot.standby.declinedMs.set(hook.name, performance.now());
    remote[Symbol.dispose]();
    return await reserveSlot(run, hook);
  };
  return { capacity: slots.total, reserveSlot, [Symbol.dispose]: mailbox[Symbol.dispose] };
}
