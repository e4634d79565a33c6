import { CHANGE_CHECKS } from '../../services/pillar-api/src/pipeline/checks/all-checks.ts';
import {
  ENTRY_POINT_RULES,
  type EntryPointRules,
} from '../../services/pillar-api/src/pipeline/entry-points.ts';
import { renderPage, renderTable } from './markdown.ts';

const VERDICT_LABELS = {
  refuse: 'refused',
  warn: 'a warning',
  report: 'allowed',
  skip: 'not checked',
} as const;
const COLUMNS = ['references', 'schemas', 'certificates', 'lookupLoss'];

/** The manual leaves out the traits that only order the work inside pillar-api. */
type InternalTrait = 'keepsMembers' | 'announcesMembersFirst';
type Trait = Exclude<
  keyof EntryPointRules,
  'changes' | 'except' | 'saltNames' | 'isAutomatic' | InternalTrait
>;
const TRAITS: Readonly<Record<Trait | NonNullable<EntryPointRules['saltNames']>, string>> = {
  waivesLittle: '`--emergency` waives no check, and `--force` allows only lost lookups',
  all: 'any change to a pillar that controls Salt needs its own permission',
  written: 'writing a pillar that controls Salt needs its own permission',
  reservesPolicyNames: "a pillar that takes a policy's name must be a valid policy",
  passesHarmless: 'protections hold it only if it changes a membership or a referenced grain',
  copiesRecords:
    "another user's records need `collection:assign-owner`, and encrypted values and tasks that deliver a token need `secret:reveal`",
};

const PROTECTION_NOTES: Readonly<Record<string, string>> = {
  task: 'to live tasks, and to the defaults of users who are trusted with tasks',
  settings:
    'only to a protection and its `--via` repository. Purging waits until emergency changes to the pillar are acknowledged',
};

function describeCheck(name: string): string {
  const check = CHANGE_CHECKS.find((candidate) => candidate.name === name);
  if (check === undefined)
    throw new Error(`entry-points.ts makes an exception for ${name}, which is not a check`);
  return check.finds;
}

/** Describes what the columns don't show. */
function describeOtherDifferences({ except = {}, saltNames, ...traits }: EntryPointRules): string[] {
  const others = Object.entries(except).filter(([name]) => !COLUMNS.includes(name));
  return [
    ...others.map(([name, verdict = 'refuse']) => `${describeCheck(name)} is ${VERDICT_LABELS[verdict]}`),
    ...Object.entries(TRAITS).flatMap(([trait, text]) =>
      trait in traits || trait === saltNames ? text : [],
    ),
  ];
}

export function renderChecksPage(): string {
  const rows = Object.entries(ENTRY_POINT_RULES).map(([entryPoint, rules]) => [
    rules.changes,
    ...COLUMNS.map((name) => VERDICT_LABELS[rules.except?.[name] ?? 'refuse']),
    PROTECTION_NOTES[entryPoint] ?? (rules.isAutomatic ? 'no' : 'yes'),
    describeOtherDifferences(rules).join('; '),
  ]);
  return renderPage(
    'Which changes are checked',
    'Colonnade checks every change before it writes it, and its error says what is wrong. A few checks depend on the kind of change.',
    'The table shows what happens when a change would break a [reference](../pillars/effects.md#writes-that-break-references), violate a [schema](../pillars/schemas.md), request a [certificate](../pillars/generated.md#certificates) that the CA would not sign for one of the affected minions, or [take a secret from a minion that looks it up](../pillars/effects.md#writes-that-take-a-secret-from-its-users). Only new problems count, and a deleted minion loses no lookup. The checks also take into account any memberships that rules would assign as a result of the change.',
    renderTable(['change', ...COLUMNS.map(describeCheck), 'protections apply', 'other differences'], rows),
    'Some problems are allowed so that you can work in steps. For example, a script can add a minion before its pillars. Use `colonnade health` to find broken references and missing certificates, and `colonnade plan --check` to find schema violations.',
    '`--force` allows broken references, lost lookups and certificates that the CA refuses. It requires `pillar:write` for every name in the scope, because a minion whose merge fails gets no pillar at all. `--emergency` also allows schema violations. A proposal is checked like the change it contains, once when it is proposed and again when it is applied.',
  );
}
