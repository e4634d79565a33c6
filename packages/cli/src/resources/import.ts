import { Readable } from 'node:stream';
import type { OperationQuery, OperationResponse } from '@colonnade/api-client';
import { BULK_MEDIA_TYPES } from '@colonnade/contracts';
import { createProgress } from '@colonnade/service-kit/progress';
import { orderedEntries, stringifyOrdered, toOrderedObject, type Value } from '@colonnade/value';
import { defineCommand } from '../command.ts';
import { EXIT, usageError } from '../errors.ts';
import { openImportSource } from '../host/import-source.ts';
import type { ImportSource } from '../host/record-file.ts';
import type { Session } from '../session.ts';
import { confirm, Interrupted, YES_OPTION } from '../terminal/prompt.ts';
import { type Columns, formatValue, showTableIfAny } from '../terminal/results.ts';
import { showImportEffects } from './import-effects.ts';

type Report = OperationResponse<'POST /import'>;
/** A row in the report table, which is either a change or a problem. */
type Row = Pick<Report['diff'][number], 'line'> &
  Partial<Report['diff'][number] & Report['problems'][number]>;

const MIB = 1024 * 1024;

export const importCommand = defineCommand({
  path: 'import',
  summary: 'preview and import records from YAML, JSON or CSV, all or nothing',
  details:
    'Lists the changes and asks before writing. If the file or one of its records changes in the meantime, nothing is written. Standard input can be read only once, so it requires --dry-run or --yes. If any record is refused, nothing is imported and the exit code is 7. You can also import a Salt pillar tree or plain per-minion YAML files; --secret encrypts their pillars. A tree that uses Jinja is not rendered. A new plain value that looks like a secret is refused until you mark it as secret or as not secret.',
  args: { file: { help: 'records in the export format; use "-" for stdin', optional: true } },
  options: {
    format: {
      value: 'FORMAT',
      choices: ['yaml', 'json', 'csv'],
      help: 'file format (default: from the extension, else yaml)',
    },
    'salt-tree': { value: 'DIR', help: 'import a Salt pillar root and its top.sls instead of a file' },
    'minion-yaml': {
      value: 'PATH',
      help: 'import a YAML file named after its minion, or a folder of such files',
    },
    master: { value: 'ID', help: 'the master of the minions in --salt-tree and --minion-yaml' },
    collection: {
      value: 'TARGET=ID',
      repeat: true,
      help: 'map a top.sls target to a collection; repeatable',
    },
    secret: {
      value: 'GLOB',
      repeat: true,
      help: 'with --salt-tree or --minion-yaml: encrypt the pillars whose names match; repeatable',
    },
    'not-secret': {
      value: 'GLOB',
      repeat: true,
      help: 'store the values at these paths readable, even if they look like secrets; repeatable',
    },
    'dry-run': { help: 'only show what would change and what is refused' },
    effects: { help: 'also show what changes for the minions, and which references break' },
    'replace-secrets': { help: 'replace existing secrets with the values in the file' },
    ...YES_OPTION,
  },
  examples: [
    ['import estate.yaml --dry-run', 'what would change'],
    ['import estate.yaml --dry-run --effects', 'also show the effect on minions'],
    ['import estate.yaml', 'preview, confirm and import'],
    ['import pillars.csv', 'a table with the columns target, name, value and secret'],
    ['colonnade import - --format json --yes < estate.jsonl', 'from standard input'],
    [
      "import --salt-tree /srv/pillar --master salt-a --collection 'web*=web' --secret '*password*' --dry-run",
      "what a master's own pillar tree would become",
    ],
    ['import --minion-yaml ./minions --master salt-a', './minions/web-1.example.yaml, and so on'],
  ],
  calls: ['POST /import'],
  async run(session, { args, options }) {
    const { 'dry-run': dryRun, yes } = options;
    if (!dryRun && !yes && args.file === '-')
      throw usageError('standard input can be read only once: add --yes or --dry-run');
    if (options.effects && !dryRun && args.file === '-')
      throw usageError('standard input can be read only once: --effects needs --dry-run');
    let isWriting = false;
    try {
      const source = await openImportSource(session, args.file, options);
      if (source === undefined) return EXIT.refused;
      const replace_secrets = options['replace-secrets'] ? 'true' : undefined;
      return await planAndImport(session, source, { dryRun, yes, isPiped: args.file === '-' }, (query) => {
        session.signal.throwIfAborted();
        isWriting = query.dry_run === undefined;
        const effects = options.effects && !isWriting ? 'true' : undefined;
        return uploadImport(session, source, { replace_secrets, effects, ...query });
      });
    } catch (error) {
      const outcome = isWriting
        ? 'either all records were imported or none; use --dry-run to find out which'
        : 'nothing was imported';
      if (session.signal.aborted || error instanceof Interrupted) session.out.note(`interrupted: ${outcome}`);
      throw error;
    }
  },
});

async function planAndImport(
  session: Session,
  source: ImportSource,
  { dryRun, yes, isPiped }: Record<'dryRun' | 'yes' | 'isPiped', boolean>,
  send: (query: Omit<OperationQuery<'POST /import'>, 'format'>) => Promise<Report>,
): Promise<number> {
  if (!dryRun && isPiped) {
    await showImportReport(session, await send({}), source);
    return EXIT.ok;
  }
  const plan = await send({ dry_run: 'true' });
  const isRefused = !plan.acceptable;
  if (dryRun || isRefused || !session.json) await showImportReport(session, plan, source);
  if (isRefused) return EXIT.refused;
  if (dryRun && !session.json) session.out.note('dry run: nothing was imported');
  if (dryRun) return EXIT.ok;
  await confirm('make these changes', yes);
  const report = await send({ confirm: plan.confirm });
  if (session.json) await session.out.json(report);
  else session.out.note(`done, clock ${report.clock}`);
  return EXIT.ok;
}

/** Sends the records to pillar-api, and shows the progress. */
export async function uploadImport(
  session: Session,
  source: ImportSource,
  query: Omit<OperationQuery<'POST /import'>, 'format'>,
): Promise<Report> {
  using progress = createProgress();
  let bytes = 0;
  const activity = query.dry_run === undefined ? 'importing' : 'comparing';
  const content = await source.open();
  const countBytes = async function* () {
    for await (const chunk of content) {
      bytes += chunk.length;
      progress.update(`${activity}: ${(bytes / MIB).toFixed(1)} MiB sent`);
      yield chunk;
    }
  };
  const body = Readable.toWeb(
    Readable.from(countBytes(), { objectMode: false }),
  ) as ReadableStream<Uint8Array>;
  const headers = { 'content-type': BULK_MEDIA_TYPES[source.format] };
  return await session
    .api()
    .upload('POST /import', { query: { format: source.format, ...query }, body, headers });
}

export async function showImportReport(
  session: Session,
  report: Report,
  { describe }: ImportSource,
): Promise<void> {
  const { out, json } = session;
  // `outcome` only helps to word the effects for people.
  if (json)
    return await out.json(toOrderedObject(orderedEntries(report).filter(([name]) => name !== 'outcome')));
  const { problems } = report;
  const nonzeroCounts = Object.entries(report.counts).flatMap(([kind, count]) =>
    count !== undefined && count.created + count.updated + count.unchanged > 0
      ? [[kind, count] as const]
      : [],
  );
  if (nonzeroCounts.length === 0 && problems.length > 0 && problems.every(lacksKind)) {
    const advice = "use --minion-yaml for a minion's own YAML, or --salt-tree for a pillar tree";
    return out.note(`the entries in this file have no "kind", so they are not records: ${advice}`);
  }
  const columns: Columns<Row> = {
    ...(describe === undefined
      ? { LINE: { right: 'line' } }
      : { RECORD: ({ line }: Row) => describe(Number(line)) }),
    WHAT: ({ op, code }) => formatValue(op ?? code),
    KIND: ({ kind, field }) => formatValue(kind ?? field),
    KEY: ({ key, detail }) =>
      formatValue(
        (session.isHumanReadable ? key?.replace(/^(collection:[^;]+);user:\S+/u, '$1') : key) ?? detail,
      ),
    BEFORE: ({ before }) => formatJsonCell(before),
    AFTER: ({ after, holds }) => (holds === undefined ? formatJsonCell(after) : `secret: ${holds}`),
  };
  // On a terminal, print problems below the table, which would truncate them. Scripts expect them in the table.
  const tableProblems = out.isTerminal ? [] : problems;
  const problemsBelowTable = out.isTerminal ? problems : [];
  if (problemsBelowTable.length === 0 || report.diff.length > 0)
    await showTableIfAny<Row>(session, [...report.diff, ...tableProblems], columns);
  if (report.diff_more) out.note('… and more');
  const formatLocation = (line: Row['line']) =>
    describe === undefined ? `line ${line}` : `record ${describe(Number(line))}`;
  for (const { line, field, detail } of problemsBelowTable)
    out.note(`refused: ${formatLocation(line)}${field ? `, ${field}` : ''}: ${detail}`);
  for (const { line, detail } of report.warnings) out.note(`warning: ${formatLocation(line)}: ${detail}`);
  for (const [kind, { created, updated, unchanged }] of nonzeroCounts) {
    out.note(`${kind}: ${created} new, ${updated} changed, ${unchanged} unchanged`);
  }
  if (nonzeroCounts.length + problems.length === 0) out.note('the file has no records to import');
  if (report.effects !== undefined) await showImportEffects(session, report.effects, report.outcome);
  if (!report.acceptable) out.note('nothing was imported, because a record was refused');
}

function lacksKind({ field, reason }: Report['problems'][number]): boolean {
  return field === 'kind' && reason === 'missing_field';
}

function formatJsonCell(value: Value | undefined): string {
  return value === undefined ? '' : stringifyOrdered(value);
}
