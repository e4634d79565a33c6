import type { Actor, Check, Door } from '../estate/pipeline-types.ts';

/** `report` allows the change despite the problem, so only previews run the check. */
export type Verdict = 'refuse' | 'report' | 'skip';
export type Verdicts = Readonly<Record<Check, Verdict>>;

const REFUSE: Verdicts = { references: 'refuse', schemas: 'refuse', certificates: 'refuse' };
const REPORT: Verdicts = { references: 'report', schemas: 'report', certificates: 'report' };
const SKIP: Verdicts = { references: 'skip', schemas: 'skip', certificates: 'skip' };

/** Which checks apply to which changes. docs/reference/checks.md is generated from this table. */
export const DOORS: Readonly<Record<Door, Verdicts & { changes: string }>> = {
  pillar: { ...REFUSE, changes: 'writing, deleting, renaming, moving or restoring pillars' },
  schema: { ...REFUSE, changes: 'setting a schema' },
  git: { ...REFUSE, changes: '`plan` and `apply`' },
  // An export must remain importable, even if its estate had problems.
  import: { ...REPORT, schemas: 'refuse', changes: 'an import' },
  // Scripts add a minion first and its pillars second.
  membership: {
    ...REPORT,
    schemas: 'refuse',
    changes: "a minion's collections, a collection's parent, a master's environments",
  },
  rule: { ...REPORT, changes: "setting or removing a collection's rule" },
  inventory: { ...REPORT, changes: 'an inventory' },
  minion: { ...REPORT, changes: 'moving, renaming or deleting a minion' },
  task: { ...SKIP, changes: 'tasks, templates and their defaults' },
  // A rotated value has the same shape as the old one.
  rotation: { ...SKIP, changes: 'rotating a generated value or a CA' },
  settings: { ...SKIP, changes: "protections, repositories, services, a master's tokens, purging a history" },
  automatic: {
    ...SKIP,
    changes: "a master's first registration of a minion, generated values that are missing or due",
  },
};

/**
 * Returns how each check treats a change. `force` waives the reference and certificate checks, and an emergency also
 * waives the schema check. Nothing is waived for changes from git.
 */
export function verdictsOf(door: Door, { way, force }: Pick<Actor, 'way' | 'force'>): Verdicts {
  const { references, schemas, certificates } = DOORS[door];
  const waive = (verdict: Verdict, isWaived: boolean) =>
    verdict === 'refuse' && isWaived && door !== 'git' ? 'report' : verdict;
  const isEmergency = way === 'emergency';
  return {
    references: waive(references, force || isEmergency),
    schemas: waive(schemas, isEmergency),
    certificates: waive(certificates, force || isEmergency),
  };
}
