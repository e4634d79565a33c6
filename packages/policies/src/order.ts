import {
  type Directive,
  type PolicyDefinition,
  type RuleDefinition,
  stripTechniqueVersion,
  type Technique,
} from './definitions.ts';

/**
 * A directive as applied by one rule. `id` is `RULE/DIRECTIVE`, and `directive` is undefined if the minion doesn't have
 * it.
 */
export type DirectiveUse = {
  id: string;
  rule: RuleDefinition;
  directiveId: string;
  directive: Directive | undefined;
};
type Runnable = DirectiveUse & { directive: Directive; technique: Technique };

/** One run of a technique, or the reason why it cannot run. */
export type Policy = {
  id: string;
  /** The first use determines the policy's position. */
  uses: readonly DirectiveUse[];
  /** The uses that this policy supersedes. */
  discarded: readonly (DirectiveUse & { reason: string })[];
} & ({ technique: Technique } | { error: string });

/**
 * Returns a minion's policies in run order, regardless of the order of the definitions. A policy that cannot run stays
 * in the list with an `error`, so that it fails visibly while the others run.
 *
 * Each `error` and `reason` is part of the minion's pillar. Rewording one changes the policy digest, which reruns hooks
 * and refreshes the minion.
 */
export function orderPolicies(definitions: readonly PolicyDefinition[]): Policy[] {
  const techniques = indexById(definitions.filter((definition) => definition.kind === 'technique'));
  const uses = listUses(definitions);
  const policies: Policy[] = [];
  const runnable: Runnable[] = [];
  for (const use of uses) {
    const { directive } = use;
    const technique = directive && techniques.get(directive.technique);
    if (directive?.enabled === false || technique?.enabled === false) continue;
    if (directive !== undefined && technique !== undefined) runnable.push({ ...use, directive, technique });
    else policies.push({ id: use.id, uses: [use], discarded: [], error: describeMissingDefinition(use) });
  }
  for (const [id, group] of Map.groupBy(runnable, ({ technique }) => stripTechniqueVersion(technique.id))) {
    policies.push(...buildTechniquePolicies(id, group));
  }
  const byFirstUse = new Map(policies.map((policy) => [policy.uses[0]?.id, policy]));
  return uses.flatMap(({ id }) => byFirstUse.get(id) ?? []);
}

/** Sorts by rule name and then directive name, with IDs breaking ties. */
function listUses(definitions: readonly PolicyDefinition[]): DirectiveUse[] {
  const directives = indexById(definitions.filter((definition) => definition.kind === 'directive'));
  const rules = definitions
    .filter((definition) => definition.kind === 'rule')
    .filter(({ enabled }) => enabled !== false);
  const keyed = rules.flatMap((rule) =>
    [...new Set(rule.directives)].map((directiveId) => {
      const directive = directives.get(directiveId);
      const key = [foldCase(rule.name), foldCase(directive?.name ?? directiveId), rule.id, directiveId];
      return { key: key.join('\0'), use: { id: `${rule.id}/${directiveId}`, rule, directiveId, directive } };
    }),
  );
  return keyed.sort((a, b) => (a.key < b.key ? -1 : 1)).map(({ use }) => use);
}

/**
 * Case-folds each character separately, as Rudder does: no locale, no numeric ordering, and no special case for a final
 * sigma.
 */
function foldCase(name: string): string {
  if (/^[ -~]*$/u.test(name)) return name.toLowerCase();
  return Array.from(name, (char) => {
    const upper = char.toUpperCase();
    return (upper.length === char.length ? upper : char).toLowerCase().slice(0, char.length);
  }).join('');
}

/** @param group the uses of all versions of one technique, in run order */
function buildTechniquePolicies(id: string, group: readonly Runnable[]): Policy[] {
  const perDirective = [...Map.groupBy(group, ({ directiveId }) => directiveId).values()].map(
    (directiveUses) => {
      const [use, ...duplicates] = directiveUses as [Runnable, ...Runnable[]];
      const reason = `the rule ${use.rule.id} has the same directive and comes first`;
      const discarded = duplicates.map((other) => ({ ...other, reason }));
      return { id: use.id, technique: use.technique, uses: [use], discarded };
    },
  );
  // If the versions disagree on `instances`, the strictest setting applies.
  const kinds = new Set(group.map(({ technique }) => technique.instances));
  if (!kinds.has('one') && !kinds.has('merged')) return perDirective;
  const uses = perDirective
    .flatMap((policy) => policy.uses)
    .sort((a, b) => a.directive.priority - b.directive.priority);
  const repeated = perDirective.flatMap(({ discarded }) => discarded);
  const [first, ...others] = uses as [Runnable, ...Runnable[]];
  if (kinds.has('one')) {
    const losers = others.map((use) => ({
      ...use,
      reason: `${id} runs once, and ${describePrecedence(first, use)}`,
    }));
    return [{ id: first.id, technique: first.technique, uses: [first], discarded: [...losers, ...repeated] }];
  }
  const merged = { id: `merged:${id}`, uses, discarded: repeated };
  const versions = [...new Set(uses.map(({ technique }) => technique.id))];
  if (versions.length === 1) return [{ ...merged, technique: first.technique }];
  return [
    { ...merged, error: `${versions.join(' and ')} cannot be merged: give these directives one version` },
  ];
}

function describePrecedence(
  { id, directive: { priority } }: Runnable,
  { directive: loser }: Runnable,
): string {
  if (priority === loser.priority) return `${id} has the same priority and comes first by name`;
  return `${id} has the higher priority (${priority} against ${loser.priority}; 0 is the highest)`;
}

function describeMissingDefinition({ rule, directiveId, directive }: DirectiveUse): string {
  return directive === undefined
    ? `the rule ${rule.id} names the directive ${directiveId}, which this minion does not have`
    : `the directive ${directiveId} names the technique ${directive.technique}, which is not loaded`;
}

function indexById<T extends { id: string }>(items: readonly T[]): ReadonlyMap<string, T> {
  return new Map(items.map((item) => [item.id, item]));
}
