import type { Effects, Rights, Teams } from '@colonnade/contracts';
import type { Principal } from '../../auth/authenticate.ts';
import type { SignInRole } from '../../auth/sign-in-roles.ts';
import type { VisiblePillarNames } from '../../effects/describe.ts';
import type { ReferenceCache } from '../../effects/reference-cache.ts';
import type { Estate } from '../../estate/estate.ts';
import {
  type ChangeEvaluation,
  type ChangeProblem,
  type ChangeRequest,
  filterChangesByKind,
} from '../../estate/pipeline-types.ts';
import type { KmsClient } from '../../kms/kms.ts';
import type { SchemaEngine } from '../../schemas/schema-engine.ts';

/** One entry of all-checks.ts. It applies at every entry point, unless entry-points.ts makes an exception. */
export type ChangeCheck = {
  name: string;
  /** The manual's name for the problem that the check finds. */
  finds: string;
  /**
   * Checks of `records` run first, and see an import or an apply one record at a time, so they must be cheap. Checks of
   * `minions` run once, after the minions have been compared, and see only the `records` that the outcome keeps.
   */
  reads: 'records' | 'minions';
  /** @throws ColonnadeError to end the request at once, even if it is a preview */
  run(deps: ChangeCheckDeps, subject: CheckSubject): Promise<readonly ChangeFinding[]>;
};

export type ChangeCheckDeps = {
  store: Estate['store'];
  references: ReferenceCache;
  schemas: Pick<SchemaEngine, 'check' | 'findViolations'>;
  kms: Pick<KmsClient, 'listAuthorities' | 'findReadingKeys'>;
  teams: Teams | undefined;
  /** The roles that the settings give to groups and CI jobs. */
  listSignInRoles(): readonly SignInRole[];
  /** Lists the teams, groups and CI jobs whose roles name this collection in the settings. */
  listCollectionHolders?(id: string): readonly string[];
};

export type CheckSubject = Pick<ChangeRequest, 'door' | 'actor' | 'bulk' | 'proposal' | 'showsEffects'> & {
  signal?: AbortSignal | undefined;
} & Pick<ChangeEvaluation, 'records' | 'mutations' | 'effects' | 'crowded'> & {
    /** The rights of the team that will read the result. Undefined for other callers. */
    viewer?: Rights | undefined;
    /** The effects that this team may read. Error messages must describe no others. */
    teamEffects?: Pick<Effects, 'broken' | 'misfits'> | undefined;
    /** The caller whose rights the change needs. Undefined for jobs and stored proposals. */
    principal: Principal | undefined;
    /** Finds pillars as they will be after the change. An import or an apply finds the stored ones. */
    findPillar: Estate['store']['findPillar'];
    /** Called if the check of lost lookups has relied on the minions' memberships. */
    onLookupsCompared?(): void;
  };

/** A finding with an `error` refuses the change. One without it is a warning, which may name its pillar. */
export type ChangeFinding = Pick<ChangeProblem, 'detail'> &
  Partial<Pick<ChangeProblem, 'error'> & { pillarenv: string; name: string }>;

/** Limits what a message tells a caller with scoped roles. A repository's plan shows its effects anyway. */
export function getVisiblePillarNames({ actor, bulk, records }: CheckSubject): VisiblePillarNames {
  const readsAll = actor.request?.principal.access.estateWide.has('estate:read') ?? true;
  if (readsAll || bulk !== undefined) return undefined;
  return filterChangesByKind(records, 'pillar').flatMap(({ before, after }) =>
    [before?.name ?? [], after?.name ?? []].flat(),
  );
}

/**
 * Whether a doubtful rule gets only a warning. An export, or an import that brings its own inventories, may be a restore
 * or the exact translation of a pillar tree. A stored proposal has passed the checks already.
 */
export function acceptsDoubtfulRules({ bulk, proposal }: CheckSubject): boolean {
  return bulk?.isExport === true || bulk?.hasInventories === true || proposal !== undefined;
}
