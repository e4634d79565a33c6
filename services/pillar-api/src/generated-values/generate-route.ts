import type { Auditor } from '@colonnade/audit';
import { type BusRoute, createBusRoute } from '@colonnade/bus';
import {
  type CallContext,
  estateGenerateMinionValues,
  LIMITS,
  masterTokenSubject,
} from '@colonnade/contracts';
import type { KmsPublicKeyCache } from '@colonnade/identity';
import type { Estate } from '../estate/estate.ts';
import type { MinionKey } from '../minions/reach.ts';
import { createMasterAuthenticator } from '../minions/register-minion.ts';
import { findMinionSlots } from './find-slots.ts';
import { type GenerateDeps, generateValuesWithAudit, isRaceError } from './generate-values.ts';

const NO_SLOT =
  'it is generated only for a registered minion, from a recipe in its own collections or environments';

/** The bus endpoint that a merger calls to generate a minion's missing values. It never replaces a value. */
export function createGenerateValuesBusRoute(
  deps: GenerateDeps & { estate: Estate; keys: KmsPublicKeyCache; auditor: Auditor },
): BusRoute {
  const { store } = deps.estate;
  const checkMaster = createMasterAuthenticator(store, deps.keys);
  return createBusRoute(estateGenerateMinionValues, async ({ token, master, minion_id: id, names }, call) => {
    await checkMaster(token, master);
    return {
      refused: await generateMissingValues(deps, { master, id }, names, call, masterTokenSubject(master)),
    };
  });
}

/**
 * Generates the values that a minion or a service lacks.
 * @param names the values to treat as needed
 * @returns those that can't be generated
 */
export async function generateMissingValues(
  deps: GenerateDeps & { estate: Estate; auditor: Auditor },
  minion: MinionKey,
  names: readonly string[] | undefined,
  call: CallContext,
  user: string,
): Promise<{ name: string; reason: string }[]> {
  const slots = (await Array.fromAsync(findMinionSlots(deps.estate.store, [minion], names))).flat();
  const refused = (names ?? [])
    .filter((name) => !slots.some(({ address }) => address.name === name))
    .map((name) => ({ name, reason: NO_SLOT }));
  const missing = slots.filter(({ stored }) => stored === undefined);
  while (missing.length > 0) {
    const batch = missing.splice(0, LIMITS.batchPillars);
    for (const [{ address }, error] of await generateValuesWithAudit(deps, batch, call, user)) {
      if (error.retryable) throw error;
      if (!isRaceError(error)) refused.push({ name: address.name, reason: error.message });
    }
  }
  return refused;
}
