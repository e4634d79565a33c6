import { type Bus, type BusRoute, createBusRoute } from '@colonnade/bus';
import {
  ColonnadeError,
  type HookAcceptedPillar,
  hooksGetAcceptedPillar,
  hooksGetMinionPolicyStatus,
  mergerCompile,
} from '@colonnade/contracts';
import { listExpectedDirectives } from '@colonnade/policies';
import type { ValueObject } from '@colonnade/value';
import {
  getPolicyFolders,
  type PolicyFolders,
  readOrigin,
  readPolicy,
} from '../generation/policy-folders.ts';
import type { GenerationStore } from '../store/generation-store.ts';
import { formatMinionName } from '../store/touched-targets.ts';
import { comparePillars } from './diff-policies.ts';
import { readBetweenSwaps, unreadablePoliciesError } from './read-between-swaps.ts';

/** How many recent generations to search when explaining why a minion's changes are still pending. */
const RECENT_GENERATIONS = 50;

/**
 * Routes that return the policies that a minion's hooks accepted, for masters that serve generations and for
 * compliance.
 */
export function acceptedPolicyRoutes(
  stateDir: string,
  bus: Pick<Bus, 'request'>,
  store: GenerationStore,
): readonly BusRoute[] {
  return [
    createBusRoute(hooksGetAcceptedPillar, async ({ master, minion_id }) => {
      const accepted = await readAccepted(getPolicyFolders(stateDir, master, minion_id));
      // A merger's nkey must only be able to read minions whose master serves generations.
      if (accepted?.sources !== undefined) return accepted;
      throw new ColonnadeError(
        'not_found',
        'the hooks have not accepted a pillar for this minion yet. If that lasts, run "colonnade explain" to see why',
      );
    }),
    createBusRoute(hooksGetMinionPolicyStatus, async ({ sources_with: names, ...minion }, call) => {
      const { master, minion_id: id } = minion;
      const {
        generation,
        sources,
        pillar = {},
      } = (await readAccepted(getPolicyFolders(stateDir, master, id))) ?? {};
      // The accepted pillar is served even if the current one doesn't compile.
      if (names !== undefined)
        return {
          generation: { id: generation ?? null, waiting: [] },
          expected: [],
          ...(sources?.some(({ name }) => names.includes(name)) && { sources }),
        };
      const [live] = (await bus.request(mergerCompile, { minions: [minion] }, call)).items;
      if (!live?.ok)
        throw new ColonnadeError(live?.error.code ?? 'internal', live?.error.message ?? 'no answer');
      const waiting = comparePillars(pillar, live.result.pillar as ValueObject).map(({ name }) => name);
      const reason =
        waiting.length > 0 ? findFailure(store, formatMinionName({ master, id }), generation) : undefined;
      return {
        generation: { id: generation ?? null, waiting, reason },
        expected: listExpectedDirectives(pillar),
      };
    }),
  ];
}

async function readAccepted(
  folders: PolicyFolders,
): Promise<(HookAcceptedPillar & { pillar: ValueObject }) | undefined> {
  const { current } = folders;
  const files = await readBetweenSwaps(folders, () =>
    Promise.all([readPolicy(current), readOrigin(current)]),
  );
  if (files === undefined) return undefined;
  const [pillar, origin] = files;
  if (pillar === undefined) throw unreadablePoliciesError();
  return { ...origin, pillar };
}

function findFailure(store: GenerationStore, minion: string, since = ''): string | undefined {
  for (const { id, failedCount } of store.history(RECENT_GENERATIONS)) {
    if (id <= since) break;
    const failure = failedCount > 0 && store.find(id)?.failed.find((entry) => entry.minion === minion);
    if (failure) return failure.reason;
  }
  return undefined;
}
