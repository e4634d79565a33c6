import type { ApiClient } from '@colonnade/api-client';
import { BULK_MEDIA_TYPES } from '@colonnade/contracts';
import { type LibraryEntry, type RepositoryFiles, readDefinition, readLibrary } from '@colonnade/policies';
import { orderedText, parseValue, type ValueObject, valuesIdentical } from '@colonnade/value';
import { defineCommand } from '../command.ts';
import { EXIT, usageError } from '../errors.ts';
import type { Session } from '../session.ts';
import { asList, asObject, type Columns, columnsOf, textOf } from '../terminal/answers.ts';
import { given } from '../terminal/option-values.ts';
import { confirm, YES_OPTION } from '../terminal/prompt.ts';
import { listUncommitted, readCommit, readWorkTree } from './repository.ts';

export const REPOSITORY_OPTION = {
  repository: {
    value: 'DIR',
    help: 'the folder in git that holds techniques/ (default: the current folder)',
  },
} as const;

const PREFIX = 'technique/';
type Row = LibraryEntry & { change?: string };

export const TECHNIQUES = [
  defineCommand({
    path: 'technique list',
    group: 'Salt states from git, which directives use',
    summary: 'list the loaded techniques, with their kind and their faults',
    examples: [['technique list', 'all of them']],
    run: async (session) => showRows(session, await readLoaded(session.api())),
  }),
  defineCommand({
    path: 'technique check',
    summary: 'list the techniques of a repository, with their kind and their faults',
    details:
      'It reads the files on disk, committed or not, and needs no server. It does not render init.sls. Exit code 7 if a technique has a fault.',
    options: REPOSITORY_OPTION,
    examples: [['technique check --repository /srv/policies', 'before a commit']],
    async run(session, { options: { repository = '.' } }) {
      const entries = requireLibrary(repository, readWorkTree(repository));
      await showRows(session, entries);
      return entries.every(isSound) ? EXIT.ok : EXIT.refused;
    },
  }),
  defineCommand({
    path: 'technique reload',
    summary: 'load the techniques of a repository’s last commit, after showing the changes',
    details:
      'It needs the role admin. A technique with a fault keeps its loaded version, the others are loaded, and the exit code is 7. A technique that is gone from the commit stays loaded. Give the file server of your Salt masters the same commit: a minion runs a technique only with the loaded files.',
    options: { ...REPOSITORY_OPTION, 'dry-run': { help: 'only show what would change' }, ...YES_OPTION },
    examples: [['technique reload --repository /srv/policies', 'after a commit']],
    async run(session, { options: { repository = '.', 'dry-run': dryRun, yes } }) {
      const api = session.api();
      const files = readCommit(repository);
      for (const file of listUncommitted(repository)) session.out.note(`not committed, so left out: ${file}`);
      const loaded = await readLoaded(api);
      const entries = loaded.length > 0 ? readLibrary(files) : requireLibrary(repository, files);
      await addFaultsOfApi(api, entries.filter(isSound));
      const rows = entries.map((entry) => ({ ...entry, change: changeOf(entry, loaded) }));
      const gone = loaded.filter(({ id }) => !entries.some((entry) => entry.id === id));
      await showRows(session, [...rows, ...gone.map((one) => ({ ...one, change: 'gone' }))], {
        CHANGE: 'change',
      });
      for (const { id } of gone)
        session.out.note(`${id} stays loaded; to remove it: colonnade pillar delete ${PREFIX}${id} --root`);
      const changed = rows.filter((row) => isSound(row) && row.change !== 'none');
      if (changed.length > 0 && !dryRun) {
        await confirm('load these changes', yes);
        session.out.note(`loaded, clock ${textOf((await send(api, changed, '')).clock)}`);
      }
      return entries.every(isSound) ? EXIT.ok : EXIT.refused;
    },
  }),
];

function isSound({ faults }: LibraryEntry): boolean {
  return faults.length === 0;
}

function requireLibrary(repository: string, files: RepositoryFiles): LibraryEntry[] {
  const entries = readLibrary(files);
  if (entries.length > 0) return entries;
  throw usageError(`${repository} has no techniques/CATEGORY/ID/VERSION/technique.yaml: check --repository`);
}

/** The techniques among the root pillars that the caller may read, by id. @throws ColonnadeError of the API */
export async function readLoaded(api: ApiClient): Promise<LibraryEntry[]> {
  const entries: LibraryEntry[] = [];
  let page: ValueObject = {};
  do {
    const body = given({ scopes: ['base'], name_prefix: PREFIX, cursor: page.next_cursor });
    page = asObject((await api.call('POST', '/pillars/search', body)).value);
    for (const pillar of asList(page.items).map(asObject)) {
      const [name, value] = [textOf(pillar.name), asObject(pillar.value)];
      const found = readDefinition(name, value);
      const faults = typeof found === 'string' ? [`${name}: ${found}`] : [];
      entries.push({ id: name.slice(PREFIX.length), path: textOf(value.path), value, faults });
    }
  } while (typeof page.next_cursor === 'string');
  return entries.sort((a, b) => (a.id < b.id ? -1 : 1));
}

/** Only pillar-api checks JSON Schemas and rights. */
async function addFaultsOfApi(api: ApiClient, entries: readonly LibraryEntry[]): Promise<void> {
  if (entries.length === 0) return;
  const { problems } = await send(api, entries, '&dry_run=true');
  for (const { line, detail } of asList(problems).map(asObject)) {
    const entry = entries[Number(line) - 1];
    entry?.faults.push(`${entry.path}: ${textOf(detail)}`);
  }
}

async function send(api: ApiClient, entries: readonly LibraryEntry[], query: string): Promise<ValueObject> {
  const records = entries.map(({ id, value }) => ({
    kind: 'pillar',
    tgt_type: 'root',
    name: PREFIX + id,
    value,
  }));
  const body = new Blob(records.map((record) => `${orderedText(record)}\n`)).stream();
  const headers = { 'content-type': BULK_MEDIA_TYPES.json };
  const response = await api.stream('POST', `/import?format=json${query}`, { body, headers });
  return asObject(parseValue(await response.text()));
}

/** `refused`, `new`, `none`, or the fields and files that differ. */
function changeOf(entry: LibraryEntry, loaded: readonly LibraryEntry[]): string {
  if (!isSound(entry)) return 'refused';
  const known = loaded.find(({ id }) => id === entry.id);
  if (known === undefined) return 'new';
  const differing = (a: ValueObject, b: ValueObject) =>
    Object.keys({ ...a, ...b }).filter((key) => !valuesIdentical(a[key] ?? null, b[key] ?? null));
  const files = differing(asObject(known.value.files), asObject(entry.value.files));
  return (
    differing(known.value, entry.value)
      .flatMap((key) => (key === 'files' ? files : key))
      .join(', ') || 'none'
  );
}

async function showRows({ out, json }: Session, rows: readonly Row[], more: Columns = {}): Promise<void> {
  const items = rows.map(({ value: { name, instances, default_name, enabled = true }, ...row }) =>
    given({ ...row, name, instances, default_name, enabled }),
  );
  if (json) return await out.json({ items });
  const STATE = ({ faults, enabled }: ValueObject) =>
    asList(faults).length > 0 ? 'faulty' : enabled ? 'ok' : 'disabled';
  await out
    .table(columnsOf({ TECHNIQUE: 'id', INSTANCES: 'instances', NAME: 'name', STATE, ...more }))
    .add(items);
  for (const fault of rows.flatMap(({ faults }) => faults)) out.note(fault);
}
