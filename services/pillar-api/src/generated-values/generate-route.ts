import type { Auditor } from '@colonnade/audit';
import { type BusRoute, createBusRoute } from '@colonnade/bus';
import { estateGenerateMinionValues, LIMITS, masterTokenSubject } from '@colonnade/contracts';
import type { KmsPublicKeyCache } from '@colonnade/identity';
import type { Estate } from '../estate/estate.ts';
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
    const slots = (await Array.fromAsync(findMinionSlots(store, [{ master, id }], names))).flat();
    const refused = names
      .filter((name) => !slots.some(({ address }) => address.name === name))
      .map((name) => ({ name, reason: NO_SLOT }));
    const missing = slots.filter(({ stored }) => stored === undefined);
    while (missing.length > 0) {
      const batch = missing.splice(0, LIMITS.batchPillars);
      for (const [{ address }, error] of await generateValuesWithAudit(
        deps,
        batch,
        call,
        masterTokenSubject(master),
      )) {
        if (error.retryable) throw error;
        if (!isRaceError(error)) refused.push({ name: address.name, reason: error.message });
      }
    }
    return { refused };
  });
}
