// Validates `teams` in the `sign_in` block. A mistake must stop the start, because it could give a team another's records.
import { z } from 'zod';
import { zCollectionId, zMasterId, zMinionId, zPillarName, zPlainEnv } from '../names.ts';
import { createPatternIndex } from './pattern-index.ts';
import { canPatternsOverlap, TEAM_ENV_PREFIX } from './team-ownership.ts';
import { type Team, type Teams, zTeamName } from './teams.ts';
import { zServiceName } from './workload.ts';

const MAX_TEAMS = 200;
const MAX_LIST_ENTRIES = 1000;
const MAX_TOTAL_ENTRIES = 5000;
const MAX_REPORTED_OVERLAPS = 10;

/** Returns what is wrong with an entry, if anything. */
type EntryCheck = (text: string) => string | undefined;

const findProblem = (schema: z.ZodType, text: string) => schema.safeParse(text).error?.issues[0]?.message;

function checkPattern(schema: z.ZodType, pattern: string): string | undefined {
  if (/[?[\]{}]/u.test(pattern)) return '"*" is the only wildcard: list each alternative separately';
  if (pattern.split('*').length > 2) return 'a name can have only one "*"';
  return findProblem(schema, pattern.replace('*', 'a'));
}

const checkMinions: EntryCheck = (pattern) => {
  const [master = '', minion, extra] = pattern.split('/');
  if (minion === undefined || extra !== undefined) return "must be MASTER/MINION, such as 'm1/web-*'";
  return checkPattern(zMasterId, master) ?? checkPattern(zMinionId, minion);
};

const checkName = (schema: z.ZodType, name: string) =>
  name.includes('*') ? 'takes no wildcard: list each name' : findProblem(schema, name);

const checkUse: EntryCheck = (entry) =>
  entry.startsWith(TEAM_ENV_PREFIX)
    ? checkName(zPlainEnv, entry.slice(TEAM_ENV_PREFIX.length))
    : checkName(zCollectionId, entry);

const checkPrefix: EntryCheck = (prefix) => {
  if (prefix === '') return "is empty, so it would match every secret: write a prefix, such as 'web/'";
  return prefix.includes('*') ? 'is a prefix, so remove the "*"' : findProblem(zPillarName, prefix);
};

function listOf(check: EntryCheck, example: string, typeMessage = 'must be a string') {
  const zEntry = z.string(typeMessage).superRefine((text, context) => {
    const problem = check(text);
    if (problem !== undefined) context.addIssue(problem);
  });
  return z
    .array(zEntry, `must be a list, such as [${example}]`)
    .max(MAX_LIST_ENTRIES, `has more than ${MAX_LIST_ENTRIES} entries`)
    .default([]);
}

const describeNonMapping = (example: string) => (issue: z.core.$ZodRawIssue) =>
  issue.code === 'invalid_type' ? `must be a mapping, such as ${example}` : undefined;

const zTeamSettings: z.ZodType<Team> = z.strictObject(
  {
    collections: listOf((id) => checkName(zCollectionId, id), 'web'),
    minions: listOf(checkMinions, "'m1/web-*'"),
    services: listOf((pattern) => checkPattern(zServiceName, pattern), "'web-*'"),
    uses: listOf(
      checkUse,
      "monitoring, 'env:prod'",
      "must be a collection's ID, or 'env:NAME' without a space",
    ),
    secret_refs: listOf(checkPrefix, "'web/'"),
  },
  { error: describeNonMapping('{collections: [web]}') },
);

export const zTeamsSettings = z
  .unknown()
  .superRefine(checkTeamNames)
  .pipe(z.record(z.string(), zTeamSettings, { error: describeNonMapping('{web: {collections: [web]}}') }))
  .superRefine(checkSizeAndOverlaps, { when: ({ issues }) => issues.length === 0 });

/** Looks at the raw input, because a record schema drops the key `__proto__` without a word. */
function checkTeamNames(input: unknown, context: z.RefinementCtx): void {
  for (const name of Object.keys(typeof input === 'object' ? (input ?? {}) : {})) {
    const message = findProblem(zTeamName, name);
    if (message !== undefined) context.addIssue({ code: 'custom', path: [name], message });
  }
}

function checkSizeAndOverlaps(teams: Teams, context: z.RefinementCtx): void {
  const declared = Object.values(teams);
  if (declared.length > MAX_TEAMS) {
    context.addIssue(`has more than ${MAX_TEAMS} teams`);
  } else if (declared.flatMap((team) => Object.values(team).flat()).length > MAX_TOTAL_ENTRIES) {
    context.addIssue(
      `has more than ${MAX_TOTAL_ENTRIES} entries in all: replace lists of names with patterns`,
    );
  } else {
    for (const field of ['collections', 'minions', 'services'] as const)
      for (const overlap of [...findOverlaps(teams, field)].slice(0, MAX_REPORTED_OVERLAPS))
        context.addIssue({ code: 'custom', ...overlap });
  }
}

function* findOverlaps(teams: Teams, field: 'collections' | 'minions' | 'services') {
  const earlier = createPatternIndex<{ team: string; text: string; parts: string[] }>();
  for (const [team, { [field]: texts }] of Object.entries(teams)) {
    const entries = texts.map((text) => ({
      team,
      text,
      parts: field === 'minions' ? text.split('/') : [text],
    }));
    for (const [index, { text, parts }] of entries.entries()) {
      const other = earlier
        .listCandidates(parts.at(-1) ?? '')
        .find((entry) => parts.every((part, i) => canPatternsOverlap(part, entry.parts[i] ?? '')));
      if (other === undefined) continue;
      const message = `${text} overlaps ${other.text} of the team ${other.team}, but two teams cannot own the same ${field}`;
      yield { path: [team, field, index], message };
    }
    for (const entry of entries) earlier.add(entry.parts.at(-1) ?? '', entry);
  }
}
