// Written by `npm run generate`.
import { PLAN_AND_APPLY } from './files/plan-apply.ts';
import { pullCommand } from './files/pull.ts';
import { adoptCommand } from './host/adopt.ts';
import { auditImport } from './host/audit-import.ts';
import { auditFind, auditTail } from './host/audit-log.ts';
import { AUDIT_POLICY } from './host/audit-policy.ts';
import { auditReplay } from './host/audit-replay.ts';
import { auditVerify } from './host/audit-verify.ts';
import { bridgeKey } from './host/bridge-key.ts';
import { busCreds } from './host/bus-creds.ts';
import { busExchange } from './host/bus-exchange.ts';
import { DEAD_LETTERS } from './host/dead-letters.ts';
import { DEPLOY } from './host/deploy.ts';
import { PROFILES } from './host/login.ts';
import { saltModule } from './host/salt-module.ts';
import { start } from './host/start.ts';
import { status } from './host/status.ts';
import { STORES } from './host/store.ts';
import { TLS } from './host/tls.ts';
import { compliance } from './policies/compliance.ts';
import { TECHNIQUE_EDITOR } from './policies/editor.ts';
import { RULES } from './policies/rules.ts';
import { TECHNIQUES } from './policies/techniques.ts';
import { AUTHORITIES } from './resources/authorities.ts';
import { changes } from './resources/changes.ts';
import { COLLECTIONS } from './resources/collections.ts';
import { EVENTS_AS_SERVICE } from './resources/events-as-service.ts';
import { EVENTS } from './resources/events.ts';
import { explain } from './resources/explain.ts';
import { exportCommand } from './resources/export.ts';
import { exposure } from './resources/exposure.ts';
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
import { PILLAR_ROTATION } from './resources/pillar-rotate.ts';
import { PILLAR_SEALING } from './resources/pillar-sealing.ts';
import { PILLAR_SECRETS } from './resources/pillar-secrets.ts';
import { PILLAR_VALUES } from './resources/pillar-values.ts';
import { PILLARS } from './resources/pillars.ts';
import { PROPOSALS } from './resources/proposals.ts';
import { PROTECTIONS } from './resources/protections.ts';
import { usedByCommand } from './resources/references.ts';
import { REPOSITORIES } from './resources/repositories.ts';
import { SCHEMAS } from './resources/schemas.ts';
import { scopeRestore } from './resources/scope-restore.ts';
import { SERVICES } from './resources/services.ts';
import { TASKS } from './resources/tasks.ts';
import { TEMPLATES } from './resources/templates.ts';
import { TOKENS } from './resources/tokens.ts';
import { UNDO } from './resources/undo.ts';

export const FOUND_COMMANDS = [
  PLAN_AND_APPLY,
  pullCommand,
  adoptCommand,
  auditImport,
  auditFind,
  auditTail,
  AUDIT_POLICY,
  auditReplay,
  auditVerify,
  bridgeKey,
  busCreds,
  busExchange,
  DEAD_LETTERS,
  DEPLOY,
  PROFILES,
  saltModule,
  start,
  status,
  STORES,
  TLS,
  compliance,
  TECHNIQUE_EDITOR,
  RULES,
  TECHNIQUES,
  AUTHORITIES,
  changes,
  COLLECTIONS,
  EVENTS_AS_SERVICE,
  EVENTS,
  explain,
  exportCommand,
  exposure,
  GENERATIONS,
  HISTORY,
  HOOKS,
  importCommand,
  KEYS,
  MASTERS,
  MEMBERSHIPS,
  MINIONS,
  OVERVIEW,
  pillarEdit,
  PILLAR_ROTATION,
  PILLAR_SEALING,
  PILLAR_SECRETS,
  PILLAR_VALUES,
  PILLARS,
  PROPOSALS,
  PROTECTIONS,
  usedByCommand,
  REPOSITORIES,
  SCHEMAS,
  scopeRestore,
  SERVICES,
  TASKS,
  TEMPLATES,
  TOKENS,
  UNDO,
].flat();
