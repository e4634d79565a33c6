import { randomBytes, randomUUID } from 'node:crypto';
import {
  ColonnadeError,
  LIMITS,
  missingRecordErrorOptions,
  type NamedPillarValue,
  type TaskCreate,
  taskTarget,
} from '@colonnade/contracts';
import type { EstateStore, Mutation, TaskDraft, TaskTemplateRecord } from '@colonnade/estate-store';
import { isMapping, type Value } from '@colonnade/value';
import { requirePermission, requirePermissionOn } from '../auth/rights.ts';
import { withNewTasks } from '../auth/task-places.ts';
import { createFieldError } from '../estate/field-error.ts';
import type { HandlerInput } from '../http/route.ts';
import type { KmsClient } from '../kms/kms.ts';
import type { SchemaEngine } from '../schemas/schema-engine.ts';
import { checkPlainValue } from '../secrets/pillar-value.ts';
import { decryptStoredValue, sealForStore } from '../secrets/seal.ts';
import { parseIdentityBlock, toStoredTokenDelivery } from './identity-block.ts';
import { authorizeTaskIdentity } from './task-identities.ts';
import { draftTemplateDefaults, readTemplateDefaults } from './template-defaults.ts';

export type CreateTaskDeps = {
  store: Pick<EstateStore, 'getTemplate' | 'listPillars'>;
  kms: KmsClient;
  schemas: SchemaEngine;
};

type CreateTaskRequest = Pick<HandlerInput<unknown, unknown, TaskCreate>, 'principal' | 'call' | 'body'>;

type TaskDrafts = {
  record: TaskDraft;
  pillars: { pid: string; name: string; is_secret: boolean }[];
  mutations: Mutation[];
};

/**
 * Prepares one transaction that creates a task and its pillars and, if requested, saves the same values as the caller's
 * defaults for the template. A secret is encrypted separately for each place where it is stored.
 * @throws ColonnadeError `unprocessable` | `value_invalid` | `forbidden` | any crypto-kms error
 */
export async function draftTaskCreation(
  deps: CreateTaskDeps,
  input: CreateTaskRequest,
  nowMs: number,
): Promise<TaskDrafts> {
  const { body } = input;
  const target = taskTarget(newTaskId(nowMs));
  const task = toTaskDraft(body, target.tgtId, nowMs);
  const principal = withNewTasks(input.principal, new Map([[task.id, task]]));
  const request = { ...input, principal };
  const template = await deps.store.getTemplate(body.tpl_id);
  if (template === undefined)
    throw createFieldError('tpl_id', 'no such template', missingRecordErrorOptions('template'));
  await requirePermissionOn(principal, 'estate:read', { tgtType: 'task_tpl', tgtId: template.id });
  const hint =
    principal.access.teams.length === 0
      ? undefined
      : "a team must own all of a task's minions and collections";
  await requirePermissionOn(principal, 'pillar:write', target, hint);
  const values = [...body.pillars, ...(await readRequestedDefaults(deps, request, template))];
  await checkValues(deps, request, template, task.id, values);
  const delivery = await permitDelivery(deps.kms, request, template, target.tgtId);
  const drafts: TaskDrafts = {
    record: { ...task, ...toStoredTokenDelivery(delivery) },
    pillars: [],
    mutations: [],
  };
  drafts.mutations.push({ kind: 'task.create', record: drafts.record });
  for (const { name, value, is_secret: isSecret = false } of values) {
    const context = { ...target, name };
    const storedValue = isSecret ? await sealForStore(deps.kms, request, context, value) : value;
    const record = { pid: randomUUID(), ...context, value: storedValue, isSecret };
    drafts.mutations.push({ kind: 'pillar.create', record });
    drafts.pillars.push({ pid: record.pid, name, is_secret: isSecret });
  }
  if (body.save_as_defaults !== true) return drafts;
  const change = { pillars: body.pillars, remove: [] };
  drafts.mutations.push(...(await draftTemplateDefaults(deps, request, template.id, change)));
  return drafts;
}

/**
 * Authorizes delivering a token to the task's minions. The token decrypts the task's secrets, so the creator must be
 * allowed to reveal them.
 */
async function permitDelivery(
  kms: KmsClient,
  { principal, body, call }: CreateTaskRequest,
  template: TaskTemplateRecord,
  task: string,
) {
  const { file, ...tokenOptions } = body.identity ?? parseIdentityBlock(template.schema) ?? { file: false };
  if (!file) return undefined;
  try {
    await authorizeTaskIdentity(principal, task);
    return await kms.permitDelivery(principal, { task, template: template.id, ...tokenOptions }, call);
  } catch (cause) {
    if (!(cause instanceof ColonnadeError)) throw cause;
    const reason = `identity: the minions cannot get the task's token: ${cause.message}`;
    throw new ColonnadeError(cause.code, reason, { field: 'identity', cause });
  }
}

function toTaskDraft(body: TaskCreate, id: string, nowMs: number): TaskDraft {
  const { tpl_id: templateId, minions = [], collections = [], expires_in_s: expiresInS } = body;
  return {
    id,
    templateId,
    collections,
    minions: minions.map((minion) => ({ master: minion.master, id: minion.minion_id })),
    expiresAtMs: expiresInS === undefined ? undefined : nowMs + expiresInS * 1000,
  };
}

/** Generates an ID that starts with the time, so that tasks sort in order of creation. */
function newTaskId(nowMs: number): string {
  return `${nowMs.toString(16).padStart(12, '0')}-${randomBytes(10).toString('hex')}`;
}

/**
 * Reads the caller's saved defaults. Secrets are decrypted with the caller's grant, only to be encrypted again for the
 * task.
 */
async function readRequestedDefaults(
  deps: CreateTaskDeps,
  request: CreateTaskRequest,
  template: TaskTemplateRecord,
): Promise<NamedPillarValue[]> {
  const names = request.body.from_defaults ?? [];
  if (names.length === 0) return [];
  const savedDefaults = await readTemplateDefaults(deps.store, template.id, request.principal.sub);
  const values: NamedPillarValue[] = [];
  for (const [index, name] of names.entries()) {
    const pillar = savedDefaults.find((candidate) => candidate.name === name);
    if (pillar === undefined)
      throw createFieldError(`from_defaults.${index}`, 'you have no such saved default');
    await requirePermissionOn(request.principal, 'estate:read', pillar);
    if (!pillar.isSecret) {
      values.push({ name, value: pillar.value });
      continue;
    }
    requirePermission(request.principal.permissions, 'secret:reveal');
    await requirePermissionOn(request.principal, 'secret:reveal', pillar);
    const value = await decryptStoredValue(deps.kms, request, pillar);
    values.push({ name, value, is_secret: true });
  }
  return values;
}

async function checkValues(
  deps: CreateTaskDeps,
  { principal }: CreateTaskRequest,
  template: TaskTemplateRecord,
  task: string,
  values: readonly NamedPillarValue[],
): Promise<void> {
  if (values.length > LIMITS.pillarsPerTask)
    throw createFieldError('pillars', `more than ${LIMITS.pillarsPerTask}`);
  const instance: { [name: string]: Value } = Object.create(null);
  for (const { name, value } of values) {
    if (Object.hasOwn(instance, name))
      throw createFieldError('from_defaults', 'a name is listed twice, or is also in pillars');
    await requirePermissionOn(principal, 'pillar:write', { tgtType: 'task', tgtId: task, name });
    checkPlainValue(value);
    instance[name] = value;
  }
  const violations = await deps.schemas.findViolations(principal.rateKey, template.schema, instance);
  if (violations.length === 0) return;
  const secrets = new Set(
    values.filter((namedValue) => namedValue.is_secret === true).map(({ name }) => name),
  );
  const descriptions = violations.map(({ path, message }) => describeSchemaError(path, message, secrets));
  throw createFieldError(
    'pillars',
    `the values do not match the schema of the template: ${[...new Set(descriptions)].join('; ')}${explainDefaults(template.schema, instance)}`,
  );
}

/** JSON Schema treats `default` as a note for forms, which surprises people whose property is also required. */
function explainDefaults(schema: Value, instance: Readonly<Record<string, Value>>): string {
  if (!isMapping(schema)) return '';
  const { required, properties = null } = schema;
  if (!Array.isArray(required) || !isMapping(properties)) return '';
  const names = required.map(String).filter((name) => {
    const property = properties[name] ?? null;
    return !Object.hasOwn(instance, name) && isMapping(property) && 'default' in property;
  });
  return names.length === 0
    ? ''
    : `. A "default" in the schema is not applied, so give a value for ${names.join(', ')}`;
}

/**
 * Hides the details of a schema error inside a secret, because they may contain the secret's keys, which are secret
 * too.
 */
function describeSchemaError(path: string, message: string, secrets: ReadonlySet<string>): string {
  const [, first = ''] = path.split('/');
  const name = first.replaceAll('~1', '/').replaceAll('~0', '~');
  if (path !== '' && secrets.has(name)) return `/${first} does not fit`;
  return path === '' ? message : `${path} ${message}`;
}
