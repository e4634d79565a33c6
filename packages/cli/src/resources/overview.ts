import type { Answer } from '@colonnade/api-client';
import { tellAction } from '@colonnade/api-client/audit-sentences';
import { AUDIT_KINDS } from '@colonnade/contracts';
import { apiCommand } from '../api-command.ts';
import { defineCommand } from '../command.ts';
import { EXIT } from '../errors.ts';
import { QUERY_OPTIONS } from '../host/audit-log.ts';
import {
  type Field,
  LIMIT_OPTION,
  show,
  showPages,
  TARGET_COLUMN,
  targetText,
  textOf,
} from '../terminal/answers.ts';
import { TIME_OPTIONS, timeOf } from '../terminal/option-values.ts';
import { type Version, versionValue } from './history.ts';
import { PILLAR } from './target.ts';

const AUDIT_COLUMNS = {
  TIME: 'at',
  USER: 'user',
  VERB: 'verb',
  RESOURCE: 'resource',
  NAMESPACE: 'namespace',
  NAME: 'name',
  STATUS: 'status',
} as const;

const AUDIT_SENTENCES = {
  TIME: 'at',
  USER: 'user',
  STATUS: 'status',
  WHAT: (entry: Answer<'GET /audit'>['items'][number]) =>
    tellAction({ ...entry, status: Number(entry.status) }),
} as const;

export const OVERVIEW = [
  defineCommand({
    path: 'audit list',
    summary: 'list completed requests from the audit log over HTTP, newest first',
    details:
      'Requires the admin or auditor role, but no access to the log file. Use "audit find" to see full records. Exits with code 8 if any lines were skipped because they do not match the hash chain.',
    options: {
      ...QUERY_OPTIONS,
      kind: {
        value: 'KIND',
        choices: [...AUDIT_KINDS, 'notable'],
        help: 'only this outcome; notable means everything except read',
      },
      ...LIMIT_OPTION,
    },
    examples: [['audit list --kind change --since 12h', 'who changed what']],
    calls: 'GET /audit',
    async run(session, { options }) {
      const { user, verb, resource, namespace, name, cluster, kind, 'audit-id': audit_id } = options;
      const filter = { user, verb, resource, namespace, name, cluster, kind, audit_id, ...spanOf(options) };
      const notes = session.isForPerson ? 'show' : undefined;
      let unverified = 0;
      const read = async ({ limit, cursor }: { limit: number; cursor: string | undefined }) => {
        const page = await session
          .api()
          .call('GET /audit', { query: { ...filter, notes, limit: String(limit), cursor } });
        unverified += Number(page.unverified);
        return page;
      };
      await showPages(session, options.limit, read, session.isForPerson ? AUDIT_SENTENCES : AUDIT_COLUMNS);
      if (unverified === 0) return EXIT.ok;
      session.out.note(
        `warning: skipped lines that do not match the hash chain: ${unverified}. Run "colonnade audit verify".`,
      );
      return EXIT.differs;
    },
  }),
  apiCommand('health', {
    summary: 'list the problems that need attention, and what to do about them',
    examples: [
      ['health', 'problems, services, readers and expiry dates'],
      ['colonnade health --json | jq .problems', 'in a script'],
    ],
    calls: 'GET /health',
    async shows(session, report) {
      await show(session, report, healthFields);
      if (!session.json) for (const step of nextSteps(report)) session.out.note(`to do: ${step}`);
    },
  }),
  apiCommand('minion changes', {
    summary: 'list the changes to a minion’s scopes, newest first',
    args: { master: { help: 'logical master' }, id: { help: 'minion' } },
    options: TIME_OPTIONS,
    examples: [['minion changes salt-east shop-1.example --since 12h', 'what changed overnight']],
    calls: 'GET /masters/:master/minions/:id/changes',
    query: ({ options }) => spanOf(options),
    columns: {
      TIME: 'at',
      BY: 'by',
      OP: 'op',
      TARGET: TARGET_COLUMN,
      NAME: 'name',
      BEFORE: ({ previous }) => versionText(previous),
      AFTER: versionText,
    },
  }),
  apiCommand('minion count', {
    summary: 'count the minions of each master and collection',
    examples: [['minion count', 'a collection’s count includes its descendants']],
    calls: 'GET /counts',
    fields: ({ minions, masters, collections }) => [
      ['all', textOf(minions)],
      ...masters.map((one): Field => [`master ${one.id}`, textOf(one.minions)]),
      ...collections.map((one): Field => [`collection ${one.id}`, textOf(one.minions)]),
    ],
  }),
  apiCommand('pillar impact', {
    ...PILLAR,
    summary: 'count the minions that a pillar reaches, and those that override it',
    examples: [['pillar impact motd --base', 'before you change it']],
    calls: 'GET /pillars/:pid/impact',
    fields: ({ reached, overridden, overrides, used_by = [] }) => [
      ['reached', textOf(reached)],
      ['overridden', textOf(overridden)],
      ...overrides.map((one): Field => [`${one.master}/${one.minion_id}`, one.pillarenv]),
      ...used_by.map((one): Field => ['used by', `${one.name} in ${targetText(one)}`]),
    ],
  }),
];

function healthFields({ problems, services, processes = [], readers, ends }: Answer<'GET /health'>): Field[] {
  const hosts = Map.groupBy(processes, ({ host }) => host);
  return [
    ['problems', String(problems.length)],
    ...problems.map((one): Field => [one.urgency, `${one.title}. ${one.detail}`]),
    ...services.map((one): Field => [one.name, `${one.version}, since ${one.started_at}`]),
    ...Array.from(
      hosts,
      ([host, running]): Field => [
        `host ${host}`,
        running.map(({ service, role }) => (role ? `${service} (${role})` : service)).join(', '),
      ],
    ),
    ...readers.map((one): Field => [`${one.stream}/${one.name}`, `${one.waiting} waiting`]),
    ...ends.map((one): Field => [`${one.kind} ${one.name}`, `expires ${one.at}`]),
  ];
}

/** Tells the user where to look next, because a failed hook's detail contains only the hook's own output. */
function nextSteps({ problems }: Answer<'GET /health'>): string[] {
  if (problems.length === 0) return [];
  const events = new Set(problems.flatMap(({ run }) => run?.event ?? []));
  return [
    ...[...events].map((event) => `to see the hook's runs: colonnade hooks history --event ${event}`),
    'see docs/operate/monitoring.md for what each check means, and docs/operate/troubleshooting.md for remedies',
  ];
}

function spanOf({ since, until }: Record<'since' | 'until', string | undefined>) {
  return { since: timeOf('since', since, Date.now()), until: timeOf('until', until, Date.now()) };
}

function versionText(version: Version | undefined): string {
  return version === undefined || version.op === 'delete' ? '-' : versionValue(version);
}
