import type { SaltBoxData } from '@colonnade/estate-store/salt-box';
import type { AdoptedMinion } from './fleet.ts';
import type { AdoptionLedger } from './ledger.ts';
import { ANY_PILLARS_SCHEMA, extractPillarSchema } from './template-schema.ts';

/**
 * `wait_minions` maps to `running` because a waiting task may already have run, and Colonnade tasks cannot return to
 * `created`.
 */
const STATES: ReadonlyMap<string, string> = new Map([
  ['created', 'created'],
  ['wait_minions', 'running'],
  ['running', 'running'],
]);

/** A placeholder template, because every Colonnade task needs one. */
const PLACEHOLDER_TEMPLATE = { id: 'salt-box', name: 'Tasks of Salt.Box without a template' };

/** @returns the IDs of the adopted templates */
export function planTemplates(ledger: AdoptionLedger, { templates }: SaltBoxData): ReadonlySet<string> {
  const adopted = new Set<string>();
  for (const { id, title: name, schema } of templates) {
    const origin = { kind: 'template', id, name } as const;
    if (schema === undefined)
      ledger.omit(origin, 'misfit', 'its schema has a type that JSON does not support');
    else if (ledger.admit(origin, { id, name, schema: extractPillarSchema(schema) })) adopted.add(id);
  }
  return adopted;
}

/** @returns the IDs of the adopted tasks */
export function planTasks(
  ledger: AdoptionLedger,
  { tasks }: SaltBoxData,
  templates: ReadonlySet<string>,
  adoptedMinions: ReadonlyMap<string, AdoptedMinion>,
): ReadonlySet<string> {
  const adopted = new Set<string>();
  let hasPlaceholder = false;
  for (const task of tasks.filter(({ hasEnded }) => !hasEnded)) {
    const { id, templateId, status } = task;
    const origin = { kind: 'task', id, name: status } as const;
    const state = STATES.get(status);
    const minions = [...new Set(task.minions)]
      .flatMap((minionId) => adoptedMinions.get(minionId) ?? [])
      .map(({ master, name }) => ({ master, minion_id: name }));
    if (state === undefined || minions.length === 0) {
      // Any pillars of this task become misfits.
      ledger.omit(origin, 'unused', state ? 'it has no adopted minion' : 'its status is unknown');
      continue;
    }
    const tplId = templates.has(templateId) ? templateId : PLACEHOLDER_TEMPLATE.id;
    if (tplId === PLACEHOLDER_TEMPLATE.id && !hasPlaceholder) {
      ledger.admit(
        { kind: 'template', ...PLACEHOLDER_TEMPLATE },
        { ...PLACEHOLDER_TEMPLATE, schema: ANY_PILLARS_SCHEMA },
      );
      hasPlaceholder = true;
    }
    if (ledger.admit(origin, { id, tpl_id: tplId, state, minions })) adopted.add(id);
  }
  return adopted;
}
