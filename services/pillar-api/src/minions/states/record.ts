import { type Bus, type BusRoute, createBusRoute } from '@colonnade/bus';
import {
  clipText,
  estateRecordGenerationVerdicts,
  estateRecordRequestOutcomes,
  type SecretUseReport,
  zMinionPathParams,
} from '@colonnade/contracts';
import { type EstateStore, type MinionEvidence, readHasVetoHook } from '@colonnade/estate-store';
import { requireInventorySender } from '../../auth/rights.ts';
import type { Estate } from '../../estate/estate.ts';
import type { RequestRefusal } from '../../http/refusal.ts';
import { isAnyGenerationServed } from '../../policies/served.ts';
import { forgetAbsentGrains, listDroppedGrains } from '../absent-grains.ts';
import { createLostRefreshFinder } from './lost-refreshes.ts';
import { handleMasterStatus } from './master-status.ts';

const MAX_REASON_CHARS = 2048;

/** Returns the estate's clock as it is now, whichever process wrote last. */
export async function readClock(store: Pick<EstateStore, 'snapshot'>) {
  const emptyQuery = { since: undefined, scopes: [], collections: false, masters: [], minions: [] };
  const { incarnation, tick } = (await store.snapshot(emptyQuery)).clock;
  return { incarnation, tick };
}

/** @throws ColonnadeError `unavailable` */
export async function recordMinionEvidence(
  store: Pick<EstateStore, 'snapshot' | 'recordMinionEvidence'>,
  evidence: Omit<MinionEvidence, 'clock' | 'nowMs'>,
): Promise<void> {
  await store.recordMinionEvidence({ ...evidence, clock: await readClock(store), nowMs: Date.now() });
}

/** The bus endpoints on which mergers and hook-runner report about minions. */
export function createMinionReportBusRoutes(
  store: EstateStore,
  bus: Pick<Bus, 'request'>,
  estate: Estate,
  keeper: {
    record(uses: readonly SecretUseReport[], seenUseCount?: number): Promise<void>;
    recordLoss(msAgo: number): Promise<void>;
  },
): readonly BusRoute[] {
  const findLost = createLostRefreshFinder({ store, bus });
  return [
    createBusRoute(
      estateRecordRequestOutcomes,
      async ({ outcomes, served, status, uses, seen_use_count, uses_lost_ms_ago }) => {
        if (uses !== undefined) return await keeper.record(uses, seen_use_count).then(() => ({}));
        if (uses_lost_ms_ago !== undefined) return await keeper.recordLoss(uses_lost_ms_ago).then(() => ({}));
        if (status !== undefined) {
          const droppedGrains = await listDroppedGrains(estate, status);
          const reply = await handleMasterStatus({ store, findLost }, status, await readClock(store));
          await forgetAbsentGrains(estate, status.master, droppedGrains);
          return reply;
        }
        const masters = served.map(({ master, at_ms }) => ({ id: master, servedAtMs: at_ms }));
        await recordMinionEvidence(store, { outcomes, masters });
        return {};
      },
    ),
    createBusRoute(
      estateRecordGenerationVerdicts,
      async ({ generation: id, verdicts, end, has_veto_hook }) => {
        if (has_veto_hook !== undefined) {
          const wasInstalled = await readHasVetoHook(store);
          // A runner that never had the hook can't lift a veto that some master relies on.
          const isInstalled = has_veto_hook ?? (wasInstalled && (await isAnyGenerationServed(store)));
          if (wasInstalled !== isInstalled)
            await estate.write({
              by: 'hook-runner',
              mutations: [{ kind: 'vetoHook.set', isInstalled }],
            });
          return { had_veto_hook: wasInstalled, has_veto_hook: isInstalled };
        }
        await recordMinionEvidence(store, { generation: { id, verdicts, end } });
        return {};
      },
    ),
  ];
}

/**
 * Records a refused inventory as a failed request, because the master then fails the pillar without asking a merger.
 * Only a sender who may send this minion's inventory can affect its state.
 * @throws ColonnadeError `unavailable`
 */
export async function recordRefusedInventory(
  store: Pick<EstateStore, 'snapshot' | 'recordMinionEvidence'>,
  { principal, error, body }: RequestRefusal,
) {
  const at_ms = Date.now();
  const minion = parseMinion(body);
  if (minion === undefined) return;
  const { master, id } = minion;
  const isAllowed = await requireInventorySender(principal, master, id).then(
    () => true,
    () => false,
  );
  if (!isAllowed) return;
  const reason = clipText(`its inventory was refused: ${error.message.toWellFormed()}`, MAX_REASON_CHARS);
  const fault = error.retryable ? 'passing' : 'refusal';
  await recordMinionEvidence(store, { outcomes: [{ master, id, at_ms, fault, code: error.code, reason }] });
}

function parseMinion(body: string): { master: string; id: string } | undefined {
  try {
    const { master, minion_id: id } = JSON.parse(body);
    return zMinionPathParams.parse({ master, id });
  } catch {
    return undefined;
  }
}
