import {
  type CallContext,
  type CertificateAuthority,
  ColonnadeError,
  withNewDeadline,
} from '@colonnade/contracts';
import type { Principal } from '../auth/authenticate.ts';
import { type Estate, iterateRows } from '../estate/estate.ts';
import type { KmsClient } from '../kms/kms.ts';
import { findAllSlots } from './find-slots.ts';
import type { GeneratedValueScheduler } from './generator.ts';
import { describeSlot, type GeneratedSlot, hasOutdatedCaBundle, listRecipeSources } from './slots.ts';

export type AuthorityRotationDeps = {
  estate: Estate;
  kms: KmsClient;
  generator: GeneratedValueScheduler;
  /** `authorities` has at least the CAs that a stored recipe names. */
  references(): Promise<{ authorities: ReadonlySet<string> }>;
  config: { requestBudgetMs: number };
};

/**
 * @returns the CA's current rotation step
 * @throws ColonnadeError `not_found` | `conflict`
 */
export async function requireRotatable(
  { estate, kms, generator, references }: AuthorityRotationDeps,
  name: string,
  call: CallContext,
): Promise<number> {
  const authority = (await kms.listAuthorities(call)).find((candidate) => candidate.name === name);
  if (authority === undefined) throw new ColonnadeError('not_found', 'there is no such CA');
  if (!(await references()).authorities.has(name)) return authority.step;
  const staleSlot = await findStaleCertificate(estate.store, authority);
  if (staleSlot === undefined) return authority.step;
  generator.requestFullPass();
  const advice = 'try again later; "colonnade health" shows certificates that cannot be issued';
  throw new ColonnadeError('conflict', `the last step has not reached ${describeSlot(staleSlot)}: ${advice}`);
}

/**
 * Advances the CA to its next rotation step.
 * @throws ColonnadeError from crypto-kms
 */
export async function rotateAuthority(
  deps: AuthorityRotationDeps,
  principal: Principal,
  current: { name: string; step: number },
  call: CallContext,
): Promise<CertificateAuthority> {
  const { kms, config } = deps;
  // Restart the deadline, because in a large estate the preceding search can use it up.
  const next = await kms.rotateAuthority(principal, current, withNewDeadline(config.requestBudgetMs, call));
  await requestPassForAuthority(deps, current.name);
  return next;
}

/** Call this after a CA has changed. It never fails, and starts no pass for a CA that neither a recipe nor `health` names. */
export async function requestPassForAuthority(
  { generator, references }: AuthorityRotationDeps,
  name: string,
): Promise<void> {
  const isReported = generator.getLastPass()?.authorities.some((authority) => authority.name === name);
  const graph = await references().catch(() => undefined);
  if (isReported || graph?.authorities.has(name) !== false) generator.requestFullPass();
}

/** Finds the pillarenvs that contain a certificate recipe for this CA. */
export async function findScopesUsingAuthority(
  { estate: { store }, references }: Pick<AuthorityRotationDeps, 'estate' | 'references'>,
  name: string,
): Promise<string[]> {
  if (!(await references()).authorities.has(name)) return [];
  const scopes = new Set<string>();
  for await (const pillar of iterateRows((page) => store.listOutlines(page)))
    if (listRecipeSources(pillar).some(({ recipe }) => recipe.type === 'certificate' && recipe.ca === name))
      scopes.add(pillar.pillarenv);
  return [...scopes];
}

/**
 * Finds a certificate that still has an older bundle from this CA, and that the next rotation step would cut off from
 * its peers.
 */
async function findStaleCertificate(store: Estate['store'], { name, bundle }: CertificateAuthority) {
  const isBehind = (slot: GeneratedSlot) => {
    const { recipe } = slot.source;
    return recipe.type === 'certificate' && recipe.ca === name && hasOutdatedCaBundle(slot, bundle);
  };
  for await (const slots of findAllSlots(store)) {
    const staleSlot = slots.find(isBehind);
    if (staleSlot !== undefined) return staleSlot;
  }
  return undefined;
}
