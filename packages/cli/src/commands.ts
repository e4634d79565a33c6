import type { Command } from './command.ts';
import { auditImport } from './host/audit-import.ts';
import { auditFind, auditTail } from './host/audit-log.ts';
import { AUDIT_POLICY } from './host/audit-policy.ts';
import { auditReplay } from './host/audit-replay.ts';
import { auditVerify } from './host/audit-verify.ts';
import { busCreds } from './host/bus-creds.ts';
import { busExchange } from './host/bus-exchange.ts';
import { DEAD_LETTERS } from './host/dead-letters.ts';
import { DEPLOY } from './host/deploy.ts';
import { PROFILES } from './host/login.ts';
import { status } from './host/status.ts';
import { STORES } from './host/store.ts';
import { TLS } from './host/tls.ts';
import { POLICIES } from './policies/index.ts';
import { changes } from './resources/changes.ts';
import { COLLECTIONS } from './resources/collections.ts';
import { EVENTS } from './resources/events.ts';
import { explain } from './resources/explain.ts';
import { exportCommand } from './resources/export.ts';
import { GENERATIONS } from './resources/generations.ts';
import { HISTORY } from './resources/history.ts';
import { HOOKS } from './resources/hooks.ts';
import { importCommand } from './resources/import.ts';
import { KEYS } from './resources/keys.ts';
import { MASTERS } from './resources/masters.ts';
import { MEMBERSHIPS } from './resources/memberships.ts';
import { MINIONS } from './resources/minions.ts';
import { OVERVIEW } from './resources/overview.ts';
import { pillarEdit } from './resources/pillar-edit.ts';
import { PILLAR_VALUES } from './resources/pillar-values.ts';
import { PILLARS } from './resources/pillars.ts';
import { scopeRestore } from './resources/scope-restore.ts';
import { SERVICES } from './resources/services.ts';
import { TASKS } from './resources/tasks.ts';
import { TEMPLATES } from './resources/templates.ts';
import { TOKENS } from './resources/tokens.ts';
import { UNDO } from './resources/undo.ts';
import { completion } from './terminal/completion.ts';

/** Groups whose commands stand in the order in which one needs them. */
const AS_LISTED: ReadonlySet<string | undefined> = new Set(['audit', 'key']);

/** Every command there is, by its words; help, completion, the reference and tests are made from this list. */
export const COMMANDS: readonly Command[] = [
  ...[...MEMBERSHIPS, ...UNDO],
  ...[auditFind, auditReplay, auditTail, auditVerify, ...DEAD_LETTERS],
  ...[auditImport, ...AUDIT_POLICY],
  ...[busCreds, ...DEPLOY, ...PROFILES, status, ...STORES, ...TLS],
  ...OVERVIEW,
  ...[changes, ...COLLECTIONS, explain, exportCommand, ...GENERATIONS, ...HISTORY, ...HOOKS, importCommand],
  ...[...KEYS, ...MASTERS, ...MINIONS, ...PILLARS, pillarEdit, ...PILLAR_VALUES, scopeRestore, ...SERVICES],
  ...[...TASKS, ...TEMPLATES, ...TOKENS, completion],
  ...POLICIES,
  ...[busExchange, ...EVENTS],
].sort((a, b) => compare(a.path, b.path));

function compare(a: readonly string[], b: readonly string[]): number {
  if (a[0] === b[0] && AS_LISTED.has(a[0])) return 0;
  return a.join(' ') < b.join(' ') ? -1 : 1;
}
