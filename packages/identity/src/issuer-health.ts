// Checks that this process can use the sign-in issuers, for `health`, `doctor` and `deploy apply`.
import { setTimeout as sleep } from 'node:timers/promises';
import type { ServiceVitals, SignInSettings } from '@colonnade/contracts';
import { z } from 'zod';
import { fetchJson } from './issuer-fetch.ts';
import { fetchOidcDiscovery, getErrorMessage } from './oidc-discovery.ts';

type Issuers = Pick<SignInSettings, 'people' | 'ci'>;

/** The result of the last check of each issuer: its problem, or undefined if it works. */
export type IssuerProblems = Map<string, string | undefined>;

const RESULT_TTL_MS = 5000;
/** Vitals are collected for only one second, so a slower issuer's result goes into the next reading. */
const CHECK_WAIT_MS = 300;

const zKeySet = z.object({ keys: z.array(z.unknown()).min(1) });

/** Lists the issuers that a service has to reach. A CI rule with its own `jwks` needs none. */
export function listRemoteIssuers({ people, ci = [] }: Partial<Issuers> = {}): string[] {
  const remoteRules = [...(people ? [people] : []), ...ci.filter(({ jwks }) => jwks === undefined)];
  return [...new Set(remoteRules.map(({ issuer }) => issuer))];
}

/** @returns why the issuer's configuration or keys are unusable, or undefined if they are fine */
export async function findIssuerProblem(issuer: string): Promise<string | undefined> {
  try {
    await fetchJson((await fetchOidcDiscovery(issuer)).jwks_uri, zKeySet, 'any signing keys');
    return undefined;
  } catch (error) {
    return getErrorMessage(error);
  }
}

/**
 * Extends a service's vitals with the state of its issuers. The first check starts at once.
 * @param problems receives the results
 */
export function withIssuerVitals(
  settings: Issuers | undefined,
  readBaseVitals: () => Promise<ServiceVitals>,
  problems: IssuerProblems = new Map(),
): () => Promise<ServiceVitals> {
  const issuers = listRemoteIssuers(settings);
  if (issuers.length === 0) return readBaseVitals;
  const check = () => ({
    atMs: performance.now(),
    done: Promise.all(issuers.map(async (issuer) => problems.set(issuer, await findIssuerProblem(issuer)))),
  });
  let lastCheck = check();
  return async () => {
    if (performance.now() - lastCheck.atMs > RESULT_TTL_MS) lastCheck = check();
    const timeout = sleep(CHECK_WAIT_MS, undefined, { ref: false });
    const [baseVitals] = await Promise.all([readBaseVitals(), Promise.race([lastCheck.done, timeout])]);
    return {
      ...baseVitals,
      issuers: Array.from(problems, ([issuer, problem]) => ({ issuer, fault: problem ?? null })),
    };
  };
}
