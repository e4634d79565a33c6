import type { Actor, ChangeEntryPoint, ChangeRequest } from '../estate/pipeline-types.ts';

/**
 * What happens if a check finds a problem. `warn` turns it into a warning. `report` allows the change silently, so only
 * previews run the check.
 */
type Verdict = 'refuse' | 'warn' | 'report' | 'skip';
/** By the name of the check. A check that is not listed refuses. */
export type CheckEnforcementLevels = Readonly<Partial<Record<string, Verdict>>>;

export type EntryPointRules = {
  changes: string;
  except?: CheckEnforcementLevels;
  /** `--emergency` waives no check, and `--force` only that of lost lookups, which the files could never pass otherwise. */
  waivesLittle?: true;
  /** Which pillars with a name that controls Salt need its permission: `written` exempts deleting and moving away. */
  saltNames?: 'all' | 'written';
  /** A pillar that takes a policy's name must be a policy. Elsewhere it may be one that predates policies. */
  reservesPolicyNames?: true;
  /** Protections hold an inventory only if it changes a membership or a referenced grain. */
  passesHarmless?: true;
  /** The events of rule-based members come before those of deleted collections and of pillars, instead of last. */
  announcesMembersFirst?: true;
  /** A file chooses owners, ciphertext and the receivers of tasks' tokens, which takes an admin's permissions. */
  copiesRecords?: true;
  /** Its caller has seen the rule-based memberships, so a retry must not compute others. */
  keepsMembers?: true;
  /** Nobody asked for the change, so protections don't hold it, and it is not the result of a request. */
  isAutomatic?: true;
};

const REPORT: CheckEnforcementLevels = { references: 'report', schemas: 'report', certificates: 'report' };
const SKIP: CheckEnforcementLevels = {
  references: 'skip',
  schemas: 'skip',
  certificates: 'skip',
  lookupLoss: 'skip',
};

/** Everything that differs between entry points. docs/reference/checks.md is generated from this table. */
export const ENTRY_POINT_RULES: Readonly<Record<ChangeEntryPoint, EntryPointRules>> = {
  pillar: {
    changes: 'writing, deleting, renaming, moving or restoring pillars',
    saltNames: 'all',
    reservesPolicyNames: true,
  },
  schema: { changes: 'setting a schema' },
  git: {
    changes: '`plan` and `apply`',
    waivesLittle: true,
    saltNames: 'all',
    announcesMembersFirst: true,
    keepsMembers: true,
  },
  import: {
    changes: 'an import',
    // An export must remain importable, even if its estate had problems or predates a limit.
    except: { references: 'report', certificates: 'report', recipeLimit: 'warn' },
    saltNames: 'written',
    copiesRecords: true,
  },
  membership: {
    changes: "a minion's collections, a collection's parent, a master's environments",
    // Scripts add a minion first and its pillars second.
    except: { references: 'warn', certificates: 'report' },
  },
  rule: { changes: "setting or removing a collection's rule", except: { ...REPORT, references: 'warn' } },
  inventory: {
    changes: 'an inventory',
    // Refusing it would leave the minion with the pillar for its old facts.
    except: { ...REPORT, lookupLoss: 'skip', membershipLimit: 'warn' },
    passesHarmless: true,
  },
  minion: {
    changes: 'moving, renaming or deleting a minion',
    except: { ...REPORT, lookupStorage: 'skip', membershipLimit: 'warn' },
  },
  task: { changes: 'tasks, templates and their defaults', except: SKIP, saltNames: 'written' },
  // A rotated value has the same shape as the old one.
  rotation: {
    changes: 'rotating a generated value or a CA',
    except: { ...SKIP, lookupStorage: 'skip' },
    saltNames: 'all',
  },
  settings: {
    changes: "protections, repositories, services, a master's tokens, purging a history",
    except: SKIP,
  },
  automatic: {
    changes: "a master's first registration of a minion, generated values that are missing or due, retention",
    except: {
      ...SKIP,
      validity: 'skip',
      lookupStorage: 'skip',
      recipeLimit: 'skip',
      certificateNames: 'skip',
      membershipLimit: 'skip',
    },
    isAutomatic: true,
  },
};

/** The differences of an import or an apply, even if it has become a proposal. */
const BULK_RULES = {
  /** It brings its own events and deletions of generated values. */
  isComplete: true,
  /** Its records stream, so a directive is checked against the stored technique. */
  findsStored: true,
  /** It may not list all of its records, so it conflicts with every concurrent change. */
  claimsAll: true,
};

/** The differences of a stored proposal, whichever entry point it came through. */
const PROPOSAL_RULES = {
  isComplete: true,
  /** approvals/current-rights.ts checks the rights of its author instead of the caller's. */
  hasNoCaller: true,
  /** If it changes a rule, its approvals cover only the members that it was planned with. */
  pinsMembers: true,
  announcesMembersFirst: undefined,
};

export function getEntryPointRules({
  door,
  bulk,
  proposal,
}: Pick<ChangeRequest, 'door' | 'bulk' | 'proposal'>) {
  return { ...ENTRY_POINT_RULES[door], ...(bulk && BULK_RULES), ...(proposal && PROPOSAL_RULES) };
}

/** Whether a check refuses changes at this entry point, unless it is waived. */
export function isCheckEnforced(entryPoint: ChangeEntryPoint, check: string): boolean {
  return ENTRY_POINT_RULES[entryPoint].except?.[check] === undefined;
}

/** `force` waives the checks of references, certificates and lost lookups, and an emergency also waives the schema check. */
export function getCheckEnforcementLevels(
  entryPoint: ChangeEntryPoint,
  { way, force }: Pick<Actor, 'way' | 'force'>,
): CheckEnforcementLevels {
  const { except, waivesLittle } = ENTRY_POINT_RULES[entryPoint];
  const isEmergency = way === 'emergency' && !waivesLittle;
  const forcibleVerdict = isEmergency || (force && !waivesLittle) ? 'report' : 'refuse';
  return {
    references: forcibleVerdict,
    certificates: forcibleVerdict,
    lookupLoss: isEmergency || force ? 'report' : 'refuse',
    schemas: isEmergency ? 'report' : 'refuse',
    ...except,
  };
}
