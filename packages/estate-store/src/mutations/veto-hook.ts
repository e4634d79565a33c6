// Mergers must know whether a `policy-generation-node-ready` hook is installed even while hook-runner is down.
import { randomBytes } from 'node:crypto';
import type { Awaitable } from '../records/awaitable.ts';
import type { MasterRecord } from '../records/records.ts';
import type { MutationHandlers } from './tx.ts';

/** The name of both the metadata and the change key. The value is the key that mergers sign their generations with. */
export const VETO_HOOK_KEY = 'veto-hook';

export type VetoHookMutation = { kind: 'vetoHook.set'; isInstalled: boolean };

export const vetoHookMutations: MutationHandlers<VetoHookMutation> = {
  async 'vetoHook.set'({ rows, markChanged }, { isInstalled }) {
    await rows.writeMetadata(VETO_HOOK_KEY, isInstalled ? randomBytes(32).toString('base64url') : undefined);
    markChanged(VETO_HOOK_KEY);
  },
};

export async function readHasVetoHook(store: {
  readMetadata(name: typeof VETO_HOOK_KEY): Awaitable<string | undefined>;
}): Promise<boolean> {
  return (await store.readMetadata(VETO_HOOK_KEY)) !== undefined;
}

/** Whether a master's minions get only the pillars that the hooks have accepted. */
export function servesGenerations(
  master: Pick<MasterRecord, 'serve'> | undefined,
  hasVetoHook: boolean,
): boolean {
  if (master === undefined) return false;
  return master.serve === undefined ? hasVetoHook : master.serve === 'generation';
}
