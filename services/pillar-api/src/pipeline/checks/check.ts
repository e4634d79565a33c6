import type { Scope } from '@colonnade/contracts';
import type { Principal } from '../../auth/authenticate.ts';
import type { OwnNames } from '../../effects/describe.ts';
import type { ReferenceCache } from '../../effects/reference-cache.ts';
import type { Estate } from '../../estate/estate.ts';
import { type Change, type Fault, type Outcome, ofKind } from '../../estate/pipeline-types.ts';
import type { Kms } from '../../kms/kms.ts';
import type { Schemas } from '../../schemas/schemas.ts';

/** One entry of list.ts. It applies at every door, unless doors.ts makes an exception. */
export type Check = {
  name: string;
  /** The manual's name for the problem that the check finds. */
  finds: string;
  /**
   * Checks of `records` run first, and see an import or an apply one record at a time, so they must be cheap. Checks of
   * `minions` run once, after the minions have been compared, and see only the `records` that the outcome keeps.
   */
  reads: 'records' | 'minions';
  /** @throws ColonnadeError to end the request at once, even if it is a preview */
  run(deps: CheckParts, subject: Subject): Promise<readonly Finding[]>;
};

export type CheckParts = {
  store: Estate['store'];
  references: ReferenceCache;
  schemas: Pick<Schemas, 'check' | 'faultsOf'>;
  kms: Pick<Kms, 'listAuthorities'>;
  checkSyntax(records: Outcome['records']): Promise<void>;
  /** The roles that the settings give to groups and CI jobs. */
  listSignInRoles(): readonly (Scope & { holder: string })[];
};

export type Subject = Pick<Change, 'door' | 'actor' | 'bulk' | 'proposal' | 'showsEffects'> & {
  signal?: AbortSignal | undefined;
} & Pick<Outcome, 'records' | 'mutations' | 'effects'> & {
    /** The caller whose rights the change needs. Undefined for jobs and stored proposals. */
    principal: Principal | undefined;
    /** Finds pillars as they will be after the change. An import or an apply finds the stored ones. */
    findPillar: Estate['store']['findPillar'];
  };

/** A finding with an `error` refuses the change. One without it is a warning, which may name its pillar. */
export type Finding = Pick<Fault, 'detail'> &
  Partial<Pick<Fault, 'error'> & { pillarenv: string; name: string }>;

/** Limits what a message tells a caller with scoped roles. A repository's plan shows its effects anyway. */
export function ownNamesOf({ actor, bulk, records }: Subject): OwnNames {
  const readsAll = actor.request?.principal.access.whole.has('estate:read') ?? true;
  if (readsAll || bulk !== undefined) return undefined;
  return ofKind(records, 'pillar').flatMap(({ before, after }) =>
    [before?.name ?? [], after?.name ?? []].flat(),
  );
}
