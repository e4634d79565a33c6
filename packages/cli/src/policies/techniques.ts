import type { OperationResponse, TypedApiClient } from '@colonnade/api-client';
import { BULK_MEDIA_TYPES } from '@colonnade/contracts';
import {
  parsePolicyDefinition,
  type RepositoryFiles,
  readTechniqueLibrary,
  type TechniqueLibraryEntry,
} from '@colonnade/policies';
import { stringifyOrdered, type ValueObject, valuesEqualWithKeyOrder } from '@colonnade/value';
import { defineCommand } from '../command.ts';
import { EXIT, usageError } from '../errors.ts';
import { searchPillars } from '../search-pillars.ts';
import type { Session } from '../session.ts';
import { omitUndefined } from '../terminal/option-values.ts';
import { confirm, YES_OPTION } from '../terminal/prompt.ts';
import { type Columns, formatValue, showTable } from '../terminal/results.ts';
import { asMapping } from './as-mapping.ts';
import {
  hasHadTechniques,
  listUncommitted,
  readCommittedTechniques,
  readWorkTreeTechniques,
} from './repository.ts';

export const REPOSITORY_OPTION = {
  repository: {
    value: 'DIR',
    help: 'the folder in git that contains techniques/ (default: the current folder)',
  },
} as const;

const TECHNIQUE_PREFIX = 'technique/';
type Row = TechniqueLibraryEntry & { change?: string };

export const TECHNIQUE_COMMANDS = [
  defineCommand({
    path: 'technique list',
    group: 'load Salt states from git, as techniques',
    summary: 'list the loaded techniques, with their kind and any errors',
    examples: [['technique list', 'all of them']],
    run: async (session) => showRows(session, await fetchLoadedTechniques(session.api())),
  }),
  defineCommand({
    path: 'technique check',
    summary: 'list the techniques in a repository, with their kind and any errors',
    details:
      'Reads the files on disk, committed or not, and needs no server. It does not render init.sls. Exits with code 7 if a technique has an error.',
    options: REPOSITORY_OPTION,
    examples: [['technique check --repository /srv/policies', 'before a commit']],
    async run(session, { options: { repository = '.' } }) {
      const entries = requireLibrary(repository, await readWorkTreeTechniques(repository));
      await showRows(session, entries);
      return entries.every(isValid) ? EXIT.ok : EXIT.refused;
    },
  }),
  defineCommand({
    path: 'technique reload',
    summary: 'preview and load the techniques in a repository’s last commit',
    details:
      'Requires the admin role. A technique with errors keeps its loaded version; the others are still loaded, and the exit code is 7. A technique that is no longer in the commit stays loaded. Serve the same commit from your Salt masters’ file server, because a minion runs a technique only if its files match the loaded ones.',
    options: { ...REPOSITORY_OPTION, 'dry-run': { help: 'only show what would change' }, ...YES_OPTION },
    examples: [['technique reload --repository /srv/policies', 'after a commit']],
    calls: ['POST /import'],
    async run(session, { options: { repository = '.', 'dry-run': dryRun, yes } }) {
      const reason = session.env.COLONNADE_TECHNIQUE_REASON;
      const api = (reason ? session.withReason(reason) : session).api();
      const files = await readCommittedTechniques(repository);
      for (const file of await listUncommitted(repository))
        session.out.note(`skipped because it is not committed: ${file}`);
      const loaded = await fetchLoadedTechniques(api);
      const mayBeEmpty = loaded.length > 0 || (await hasHadTechniques(repository));
      const entries = mayBeEmpty ? readTechniqueLibrary(files) : requireLibrary(repository, files);
      await addApiErrors(api, entries.filter(isValid));
      const rows = entries.map((entry) => ({ ...entry, change: describeChange(entry, loaded) }));
      const removedEntries = loaded.filter(({ id }) => !entries.some((entry) => entry.id === id));
      await showRows(session, [...rows, ...removedEntries.map((entry) => ({ ...entry, change: 'gone' }))], {
        CHANGE: 'change',
      });
      for (const { id } of removedEntries)
        session.out.note(
          `${id} stays loaded; to remove it: colonnade pillar delete ${TECHNIQUE_PREFIX}${id} --base`,
        );
      const changed = rows.filter((row) => isValid(row) && row.change !== 'none');
      if (changed.length > 0 && !dryRun) {
        await confirm('load these changes', yes);
        session.out.note(`loaded, clock ${(await importTechniques(api, changed)).clock}`);
      }
      return entries.every(isValid) ? EXIT.ok : EXIT.refused;
    },
  }),
];

function isValid({ faults }: TechniqueLibraryEntry): boolean {
  return faults.length === 0;
}

function requireLibrary(repository: string, files: RepositoryFiles): TechniqueLibraryEntry[] {
  const entries = readTechniqueLibrary(files);
  if (entries.length > 0) return entries;
  throw usageError(`${repository} has no techniques/CATEGORY/ID/VERSION/technique.yaml: check --repository`);
}

/**
 * Reads the techniques stored as root pillars that the caller can see, sorted by ID.
 * @throws ColonnadeError from the API
 */
export async function fetchLoadedTechniques(api: TypedApiClient): Promise<TechniqueLibraryEntry[]> {
  const entries: TechniqueLibraryEntry[] = [];
  for await (const pillar of searchPillars(api, { scopes: ['base'], name_prefix: TECHNIQUE_PREFIX })) {
    const name = pillar.name;
    const value = asMapping(pillar.value);
    const definition = parsePolicyDefinition(name, value);
    const faults = typeof definition === 'string' ? [`${name}: ${definition}`] : [];
    entries.push({ id: name.slice(TECHNIQUE_PREFIX.length), path: formatValue(value.path), value, faults });
  }
  return entries.sort((a, b) => (a.id < b.id ? -1 : 1));
}

/**
 * Predicts what loading a technique would run into, without writing anything.
 * @returns the server's objections, and the IDs of the protections that would hold it
 */
export async function previewLoad(api: TypedApiClient, entry: TechniqueLibraryEntry) {
  if (describeChange(entry, await fetchLoadedTechniques(api)) === 'none')
    return { problems: [], protections: [] };
  const { problems } = await importTechniques(api, [entry], 'true');
  // A technique is stored in `base`, which every protection covers.
  const protections = await api.readAll('GET /protections', {});
  return { problems: problems.map(({ detail }) => detail), protections: protections.map(({ id }) => id) };
}

/** Adds the errors from a dry run, because only pillar-api checks JSON Schemas and permissions. */
async function addApiErrors(api: TypedApiClient, entries: readonly TechniqueLibraryEntry[]): Promise<void> {
  if (entries.length === 0) return;
  const { problems } = await importTechniques(api, entries, 'true');
  for (const { line, detail } of problems) {
    const entry = entries[Number(line) - 1];
    entry?.faults.push(`${entry.path}: ${detail}`);
  }
}

async function importTechniques(
  api: TypedApiClient,
  entries: readonly TechniqueLibraryEntry[],
  dry_run?: 'true',
): Promise<OperationResponse<'POST /import'>> {
  const records = entries.map(({ id, value }) => ({
    kind: 'pillar',
    tgt_type: 'root',
    name: TECHNIQUE_PREFIX + id,
    value,
  }));
  const body = new Blob(records.map((record) => `${stringifyOrdered(record)}\n`)).stream();
  const headers = { 'content-type': BULK_MEDIA_TYPES.json };
  return await api.upload('POST /import', { query: { format: 'json', dry_run }, body, headers });
}

/** Returns `refused`, `new`, `none`, or a list of the fields and files that differ. */
function describeChange(entry: TechniqueLibraryEntry, loaded: readonly TechniqueLibraryEntry[]): string {
  if (!isValid(entry)) return 'refused';
  const loadedEntry = loaded.find(({ id }) => id === entry.id);
  if (loadedEntry === undefined) return 'new';
  const findDifferingKeys = (a: ValueObject, b: ValueObject) =>
    Object.keys({ ...a, ...b }).filter((key) => !valuesEqualWithKeyOrder(a[key] ?? null, b[key] ?? null));
  const files = findDifferingKeys(asMapping(loadedEntry.value.files), asMapping(entry.value.files));
  return (
    findDifferingKeys(loadedEntry.value, entry.value)
      .flatMap((key) => (key === 'files' ? files : key))
      .join(', ') || 'none'
  );
}

async function showRows(
  session: Session,
  rows: readonly Row[],
  extraColumns: Columns<ValueObject> = {},
): Promise<void> {
  const { out, json } = session;
  const items = rows.map(({ value: { name, instances, default_name, enabled = true }, ...row }) =>
    omitUndefined({ ...row, name, instances, default_name, enabled }),
  );
  if (json) return await out.json({ items });
  const STATE = ({ faults, enabled }: ValueObject) =>
    Array.isArray(faults) && faults.length > 0 ? 'faulty' : enabled ? 'ok' : 'disabled';
  await showTable(session, items, {
    TECHNIQUE: 'id',
    INSTANCES: 'instances',
    NAME: 'name',
    STATE,
    ...extraColumns,
  });
  for (const problem of rows.flatMap(({ faults }) => faults)) out.note(problem);
}
