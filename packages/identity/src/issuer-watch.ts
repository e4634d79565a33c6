// Checks that this process can use the sign-in issuers, for `health`, `doctor` and `deploy apply`.
import { setTimeout as sleep } from 'node:timers/promises';
import type { OwnVitals, SignInSettings } from '@colonnade/contracts';
import { z } from 'zod';
import { fetchJson } from './issuer-fetch.ts';
import { readDiscovery, reasonOf } from './oidc-discovery.ts';

type Issuers = Pick<SignInSettings, 'people' | 'ci'>;

/** The result of the last check of each issuer: its fault, or undefined if it works. */
export type IssuerFaults = Map<string, string | undefined>;

const KEPT_MS = 5000;
/** Vitals are collected for only one second, so a slower issuer's result goes into the next reading. */
const PATIENCE_MS = 300;

const zKeySet = z.object({ keys: z.array(z.unknown()).min(1) });

/** Lists the issuers that a service has to reach. A CI rule with its own `jwks` needs none. */
export function issuersOf({ people, ci = [] }: Partial<Issuers> = {}): string[] {
  const used = [...(people ? [people] : []), ...ci.filter(({ jwks }) => jwks === undefined)];
  return [...new Set(used.map(({ issuer }) => issuer))];
}

/** @returns why the issuer's configuration or keys are unusable, or undefined if they are fine */
export async function findIssuerFault(issuer: string): Promise<string | undefined> {
  try {
    await fetchJson((await readDiscovery(issuer)).jwks_uri, zKeySet, 'any signing keys');
    return undefined;
  } catch (thrown) {
    return reasonOf(thrown);
  }
}

/**
 * Extends a service's vitals with the state of its issuers. The first check starts at once.
 * @param faults receives the results
 */
export function withIssuerVitals(
  settings: Issuers | undefined,
  readOthers: () => Promise<OwnVitals>,
  faults: IssuerFaults = new Map(),
): () => Promise<OwnVitals> {
  const issuers = issuersOf(settings);
  if (issuers.length === 0) return readOthers;
  const check = () => ({
    atMs: performance.now(),
    done: Promise.all(issuers.map(async (issuer) => faults.set(issuer, await findIssuerFault(issuer)))),
  });
  let last = check();
  return async () => {
    if (performance.now() - last.atMs > KEPT_MS) last = check();
    const patience = sleep(PATIENCE_MS, undefined, { ref: false });
    const [others] = await Promise.all([readOthers(), Promise.race([last.done, patience])]);
    return {
      ...others,
      issuers: Array.from(faults, ([issuer, fault]) => ({ issuer, fault: fault ?? null })),
    };
  };
}
