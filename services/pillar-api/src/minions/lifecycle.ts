import type { Bus } from '@colonnade/bus';
import {
  type CallContext,
  ColonnadeError,
  clipText,
  decodeTree,
  type HookRun,
  hooksRunVetoEvent,
  type InventoryFacts,
  zInventoryFacts,
} from '@colonnade/contracts';
import type { MinionRecord } from '@colonnade/estate-store';
import type { Principal } from '../auth/authenticate.ts';
import { redactHookOutput } from '../auth/hook-output.ts';
import { getMinionPath } from '../estate/estate-events.ts';
import { waitForHooks } from '../estate/wait-for-hooks.ts';
import {
  type DeletionCondition,
  type DeletionConditionDeps,
  requireDeletionCondition,
} from './deletion-condition.ts';

/** The extra steps involved in registering and deleting a minion. */
export type MinionLifecycle = {
  /** Returns the facts from the minion's inventory, if it has one. */
  readFacts(master: string, id: string): Promise<InventoryFacts | undefined>;
  /**
   * Runs the `node-pre-deletion` hooks. If this throws, nothing is deleted.
   * @throws ColonnadeError `conflict` naming the hook that refused | `unavailable` if hook-runner does not respond
   */
  beforeDeletion(
    minion: MinionRecord,
    caller: Pick<Principal, 'sub' | 'access'>,
    call: CallContext,
  ): Promise<void>;
  /** @throws ColonnadeError `conflict` */
  requireCondition(minion: MinionRecord, condition: DeletionCondition): Promise<void>;
};

export const DELETION_HOOK_MODES = ['required', 'off'] as const;

export function createMinionLifecycle(
  deps: DeletionConditionDeps,
  bus: Pick<Bus, 'request'>,
  hooks: (typeof DELETION_HOOK_MODES)[number],
): MinionLifecycle {
  const readFacts: MinionLifecycle['readFacts'] = async (master, id) => {
    const inventory = await deps.store.getInventory(master, id);
    return inventory === undefined ? undefined : decodeTree(zInventoryFacts, inventory.facts);
  };
  return {
    readFacts,
    requireCondition: (minion, condition) => requireDeletionCondition(deps, minion, condition),
    async beforeDeletion(minion, { sub, access }, call) {
      if (hooks === 'off') return;
      const { master, id, tick } = minion;
      const request = {
        event: 'node-pre-deletion',
        run: `${master}/${id}@${tick}`,
        subject: getMinionPath(minion),
        by: sub,
        parameters: buildHookParameters(minion, await readFacts(master, id)),
      } as const;
      const advice =
        'the minion is still registered; repeat the request now to keep waiting for the same run';
      const result = await waitForHooks(call, advice, (extendedCall) =>
        bus.request(hooksRunVetoEvent, request, extendedCall),
      );
      if (result.status === 'error') throw toRefusalError(result, access);
    },
  };
}

function buildHookParameters({ master, id }: MinionRecord, facts: InventoryFacts | undefined) {
  return {
    RUDDER_NODE_ID: id,
    RUDDER_NODE_HOSTNAME: facts?.hostname || id,
    RUDDER_NODE_POLICY_SERVER_ID: master,
    RUDDER_AGENT_TYPE: facts?.agent_type || 'salt',
    RUDDER_NODE_ROLES: facts?.roles?.join(',') ?? '',
  };
}

function toRefusalError({ results, fault }: HookRun, access: Principal['access']): ColonnadeError {
  const last = results.at(-1);
  if (last === undefined) {
    const reason = `the pre-deletion hooks could not be run: ${fault ?? 'no reason given'}`;
    return new ColonnadeError('conflict', reason);
  }
  const hookOutput = last.message === '' ? undefined : clipText(redactHookOutput(access, last.message), 2000);
  return new ColonnadeError('conflict', `the hook ${last.hook} refused the deletion (${last.reason})`, {
    said: hookOutput,
  });
}
