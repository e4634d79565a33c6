import type { OperationResponse } from '@colonnade/api-client';
import { toCondensedReport } from '@colonnade/api-client/condensed-health';
import {
  AUDIT_OUTCOME_KINDS,
  describeAuditCoverage,
  describeHealthProblem,
  describeMissingAuditFiles,
  describeSaltAnswer,
  formatQuantity,
  MINION_STATES,
  OPTIONAL_SERVICES,
} from '@colonnade/contracts';
import { formatAuditAction } from '@colonnade/contracts/audit-sentences';
import { describeRemovedSetting } from '@colonnade/contracts/handover';
import { defineApiCommand } from '../api-command.ts';
import { defineCommand } from '../command.ts';
import { EXIT } from '../errors.ts';
import { parseTokenIdOption, QUERY_OPTIONS, WHOLE_TOKEN_ID_NOTE } from '../host/audit-log.ts';
import type { Session } from '../session.ts';
import { escapeLine } from '../terminal/escape.ts';
import { parseTimeRange, TIME_RANGE_OPTIONS } from '../terminal/option-values.ts';
import {
  formatTarget,
  formatValue,
  LIMIT_OPTION,
  type OutputField,
  showPages,
  showResult,
  TARGET_COLUMN,
} from '../terminal/results.ts';
import { formatAge } from '../terminal/times.ts';
import { formatVersionValue, type PillarVersionResponse } from './history.ts';
import { PILLAR_LOOKUP } from './target.ts';

const AUDIT_COLUMNS = {
  TIME: 'at',
  USER: 'user',
  VERB: 'verb',
  RESOURCE: 'resource',
  NAMESPACE: 'namespace',
  NAME: 'name',
  STATUS: 'status',
} as const;

const AUDIT_SENTENCE_COLUMNS = {
  TIME: 'at',
  USER: 'user',
  STATUS: 'status',
  WHAT: (entry: OperationResponse<'GET /audit'>['items'][number]) =>
    formatAuditAction({ ...entry, status: Number(entry.status) }),
} as const;

const CHANGE_COLUMNS = {
  BY: 'by',
  OP: 'op',
  TARGET: TARGET_COLUMN,
  NAME: 'name',
  BEFORE: ({ previous }: { previous?: PillarVersionResponse | undefined }) => formatValueCell(previous),
  AFTER: formatValueCell,
} as const;

export const AUDIT_HEALTH_IMPACT_COMMANDS = [
  defineCommand({
    path: 'audit list',
    summary: 'list completed requests from the audit log over HTTP, newest first',
    details:
      'Requires the admin or auditor role, but no access to the log file. Use "audit find" to see full records. --name follows a pillar across renames. Exits with code 8 if it came across lines that do not match the hash chain, but only "audit verify" checks every line.',
    options: {
      ...QUERY_OPTIONS,
      kind: {
        value: 'KIND',
        choices: [...AUDIT_OUTCOME_KINDS, 'notable'],
        help: 'only this outcome; notable means everything except read',
      },
      ...LIMIT_OPTION,
    },
    examples: [['audit list --kind change --since 12h', 'who changed what']],
    calls: 'GET /audit',
    async run(session, { options }) {
      const { user, verb, resource, namespace, name, cluster, kind, 'audit-id': audit_id } = options;
      const filter = {
        user,
        token_id: parseTokenIdOption(options['token-id']),
        verb,
        resource,
        namespace,
        name,
        cluster,
        kind,
        audit_id,
        ...parseTimeRange(options),
      };
      const notes = session.isHumanReadable ? 'show' : undefined;
      let unverified = 0;
      let hasMatch = false;
      let coverage: string | undefined;
      let filterNote: string | undefined;
      const read = async ({ limit, cursor }: { limit: number; cursor: string | undefined }) => {
        const page = await session
          .api()
          .call('GET /audit', { query: { ...filter, notes, limit: String(limit), cursor } });
        hasMatch ||= page.items.length > 0;
        unverified += Number(page.unverified);
        coverage = describeAuditCoverage(page);
        filterNote ??= page.filter_note;
        if (page.complete_until !== undefined)
          session.out.note(
            `warning: the audit log is behind, so requests after ${page.complete_until} may be missing. Run "colonnade health".`,
          );
        if (page.missing_files !== undefined)
          session.out.note(
            `warning: ${describeMissingAuditFiles(Number(page.missing_files))}. Run "colonnade health".`,
          );
        return page;
      };
      await showPages(
        session,
        options.limit,
        read,
        session.isHumanReadable ? AUDIT_SENTENCE_COLUMNS : AUDIT_COLUMNS,
      );
      if (filterNote !== undefined) session.out.note(filterNote);
      if (filter.token_id !== undefined && !hasMatch) session.out.note(WHOLE_TOKEN_ID_NOTE);
      if (coverage !== undefined) session.out.note(`warning: ${coverage}.`);
      if (unverified === 0) return EXIT.ok;
      session.out.note(
        `warning: skipped lines that do not match the hash chain: ${unverified}. Run "colonnade audit verify".`,
      );
      return EXIT.differs;
    },
  }),
  defineCommand({
    path: 'health',
    summary: 'say whether Salt gets pillars, and list the problems and what to do about them',
    options: {
      forget: {
        help: 'stop expecting an optional service that you have removed (requires admin)',
        value: 'SERVICE',
        choices: [...OPTIONAL_SERVICES],
      },
    },
    examples: [
      ['health', 'the problems, and a summary of what is fine'],
      ['colonnade health --json | jq .problems', 'in a script'],
      ['health --forget tls-rotator', 'after you uninstall tls-rotator'],
    ],
    calls: 'GET /health',
    async run(session, { options }) {
      const api = session.api();
      if (options.forget !== undefined) {
        await api.call('DELETE /health/services/:name', {
          params: { name: options.forget as 'tls-rotator' },
        });
        session.out.note(`${options.forget} is no longer expected`);
      }
      const response = await api.call('GET /health', {});
      const report = session.isHumanReadable ? toCondensedReport(response) : response;
      const answer = report.salt && describeSaltAnswer(report.salt);
      // Scripts read the rows, so the sentence stays out of a pipe.
      if (answer && session.isHumanReadable) await session.out.line(escapeLine(answer));
      else if (answer && !session.json) session.out.note(answer);
      await showResult(session, report, () => getHealthFields(report, session));
      const removedSetting = describeRemovedSetting(session.env);
      if (removedSetting !== undefined) session.out.note(`warning: ${removedSetting}`);
      for (const warning of report.warnings ?? []) session.out.note(`warning: ${warning}`);
      if (!session.json) for (const step of listNextSteps(report)) session.out.note(`to do: ${step}`);
    },
  }),
  defineApiCommand('minion changes', {
    summary: 'list the changes to a minion’s scopes, newest first',
    args: { master: { help: 'logical master' }, id: { help: 'minion' } },
    options: TIME_RANGE_OPTIONS,
    examples: [['minion changes salt-east shop-1.example --since 12h', 'what changed overnight']],
    calls: 'GET /masters/:master/minions/:id/changes',
    query: ({ options }) => parseTimeRange(options),
    columns: { TIME: 'at', ...CHANGE_COLUMNS },
    terminalColumns: { WHEN: 'at', ...CHANGE_COLUMNS },
  }),
  defineApiCommand('minion count', {
    summary: 'count the minions of each master and collection',
    examples: [['minion count', 'a collection’s count includes its descendants']],
    calls: 'GET /counts',
    fields: ({ minions, masters, collections }) => [
      ['all', formatValue(minions)],
      ...masters.map((master): OutputField => [`master ${master.id}`, formatValue(master.minions)]),
      ...collections.map(
        (collection): OutputField => [`collection ${collection.id}`, formatValue(collection.minions)],
      ),
    ],
  }),
  defineApiCommand('pillar impact', {
    ...PILLAR_LOOKUP,
    summary: 'count the minions that a pillar reaches, and those that override it',
    examples: [['pillar impact motd --base', 'before you change it']],
    calls: 'GET /pillars/:pid/impact',
    fields: ({ reached, overridden, withheld, overrides, used_by = [] }) => [
      ['reached', formatValue(reached)],
      ['overridden', formatValue(overridden)],
      ...(withheld === undefined
        ? []
        : [['withheld', `${withheld} with values that your team may not read`] as OutputField]),
      ...overrides.map(
        (override): OutputField => [`${override.master}/${override.minion_id}`, override.pillarenv],
      ),
      ...used_by.map((referrer): OutputField => ['used by', `${referrer.name} in ${formatTarget(referrer)}`]),
    ],
  }),
];

/** A terminal gets only the summaries. A pipe also gets each process, reader and expiry. */
function getHealthFields(
  report: OperationResponse<'GET /health'>,
  { out, isHumanReadable }: Session,
): OutputField[] {
  const showsAllRows = !out.isTerminal;
  const { problems, services, processes = [], members = [], minions, readers, ends: expiries } = report;
  const hosts = Map.groupBy(processes, ({ host }) => host);
  return [
    ['problems', String(problems.length)],
    ...problems.map((problem): OutputField => [problem.urgency, describeHealthProblem(problem)]),
    ...Array.from(
      Map.groupBy(services, ({ name }) => name),
      ([name, instances]): OutputField => {
        const versions = [...new Set(instances.map(({ version }) => version))].join(' and ');
        const since = instances
          .map(({ started_at }) => started_at)
          .sort()
          .at(-1);
        const countText = instances.length > 1 ? `${instances.length} processes, the newest ` : '';
        const startText = isHumanReadable ? `started ${formatAge(formatValue(since))}` : `since ${since}`;
        return [name, `${versions}, ${countText}${startText}`];
      },
    ),
    ...services
      // The summary of a service with one process is already that process's row.
      .filter(
        (service) =>
          showsAllRows && services.some((other) => other !== service && other.name === service.name),
      )
      .map((service): OutputField => [service.name, `${service.version}, since ${service.started_at}`]),
    ...(minions ? [['minions', formatMinionCounts(minions)] satisfies OutputField] : []),
    ...Array.from(
      hosts,
      ([host, hostProcesses]): OutputField => [
        `host ${host}`,
        hostProcesses.map(({ service, role }) => (role ? `${service} (${role})` : service)).join(', '),
      ],
    ),
    ...Array.from(
      Map.groupBy(members, ({ kind }) => kind),
      ([kind, group]): OutputField => {
        const workingCount = group.filter(({ fault }) => fault === null).length;
        return [kind, `${workingCount} of ${formatQuantity(group.length, 'member')} working`];
      },
    ),
    ...readers
      .filter(({ waiting }) => showsAllRows || Number(waiting) > 0)
      .map((reader): OutputField => [`${reader.stream}/${reader.name}`, `${reader.waiting} waiting`]),
    // The list starts with the earliest expiry.
    ...Array.from(
      Map.groupBy(expiries, ({ kind }) => kind),
      ([kind, [first, ...later]]): OutputField => [
        `${kind}s`,
        `${later.length + 1}, and the first expires ${isHumanReadable ? formatAge(formatValue(first?.at)) : first?.at} (${kind} ${first?.name})`,
      ],
    ),
    ...(showsAllRows ? expiries : []).map(
      (expiry): OutputField => [`${expiry.kind} ${expiry.name}`, `expires ${expiry.at}`],
    ),
  ];
}

function formatMinionCounts(counts: NonNullable<OperationResponse<'GET /health'>['minions']>): string {
  const states = MINION_STATES.toReversed().filter((state) => Number(counts[state]) > 0);
  return states.map((state) => `${counts[state]} ${state}`).join(', ') || 'none';
}

/** Tells the user where to look next, because a failed hook's detail contains only the hook's own output. */
function listNextSteps({ problems }: OperationResponse<'GET /health'>): string[] {
  if (problems.length === 0) return [];
  const events = new Set(problems.flatMap(({ run }) => run?.event ?? []));
  return [
    ...[...events].map((event) => `to see the hook's runs: colonnade hooks history --event ${event}`),
    'see docs/operate/monitoring.md for what health checks, and docs/operate/troubleshooting.md for remedies',
  ];
}

function formatValueCell(version: PillarVersionResponse | undefined): string {
  return version === undefined || version.op === 'delete' ? '-' : formatVersionValue(version);
}
