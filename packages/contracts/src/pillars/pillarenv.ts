import type { TgtType } from '../names.ts';

/** The `tgt_id` of every root pillar. Using one constant lets the unique index catch duplicates. */
export const ROOT_TGT_ID = 'root';

/** A pillar's target, after the server has resolved it. */
export type ResolvedTarget = { tgtType: TgtType; tgtId: string; pillarenv: string };

export const rootTarget: ResolvedTarget = { tgtType: 'root', tgtId: ROOT_TGT_ID, pillarenv: 'base' };

export function minionEnv(minionId: string, master: string): string {
  return `minion_id:${minionId};master:${master}`;
}

export function collectionEnv(collectionId: string, userSub?: string): string {
  return userSub === undefined ? `collection:${collectionId}` : `collection:${collectionId};user:${userSub}`;
}

export function taskEnv(taskId: string): string {
  return `task:${taskId}`;
}

export function taskTemplateEnv(templateId: string, userSub: string): string {
  return `task_tpl:${templateId};user:${userSub}`;
}

export function minionTarget(minionId: string, master: string): ResolvedTarget {
  return { tgtType: 'minion', tgtId: minionId, pillarenv: minionEnv(minionId, master) };
}

export function collectionTarget(collectionId: string, owner: string): ResolvedTarget {
  return { tgtType: 'collection', tgtId: collectionId, pillarenv: collectionEnv(collectionId, owner) };
}

export function taskTarget(taskId: string): ResolvedTarget {
  return { tgtType: 'task', tgtId: taskId, pillarenv: taskEnv(taskId) };
}

export function taskTemplateTarget(templateId: string, userSub: string): ResolvedTarget {
  return { tgtType: 'task_tpl', tgtId: templateId, pillarenv: taskTemplateEnv(templateId, userSub) };
}

export type ParsedEnv =
  | { kind: 'collection'; collectionId: string; userSub: string | undefined }
  | { kind: 'task'; taskId: string }
  | { kind: 'task_tpl'; templateId: string; userSub: string }
  | { kind: 'minion'; minionId: string; master: string }
  | { kind: 'plain'; name: string }
  | { kind: 'other' };

/**
 * Parses one element of a pillarenv. A name without separators is `plain`, and one that has separators but matches no
 * canonical form is `other`.
 */
export function parseEnv(env: string): ParsedEnv {
  const collection = /^collection:([^:;,]+)(?:;user:([^:;,]+))?$/u.exec(env);
  if (collection?.[1] !== undefined) {
    return { kind: 'collection', collectionId: collection[1], userSub: collection[2] };
  }
  const task = /^task:([^:;,]+)$/u.exec(env);
  if (task?.[1] !== undefined) return { kind: 'task', taskId: task[1] };
  const minion = /^minion_id:([^:;,]+);master:([^:;,]+)$/u.exec(env);
  if (minion?.[1] !== undefined && minion[2] !== undefined) {
    return { kind: 'minion', minionId: minion[1], master: minion[2] };
  }
  if (env.length > 0 && !/[:;,]/u.test(env)) return { kind: 'plain', name: env };
  const template = /^task_tpl:([^:;,]+);user:([^:;,]+)$/u.exec(env);
  if (template?.[1] !== undefined && template[2] !== undefined) {
    return { kind: 'task_tpl', templateId: template[1], userSub: template[2] };
  }
  return { kind: 'other' };
}

/** The fields that make up an encrypted pillar's AAD. */
export type PillarContext = { tgtType: TgtType; tgtId: string; pillarenv: string; name: string };

/** Data AAD: `{tgt_type}:{tgt_id}:{pillarenv}:{name}`. */
export function pillarAad(context: PillarContext): string {
  return `${context.tgtType}:${context.tgtId}:${context.pillarenv}:${context.name}`;
}

/** Wrap AAD of the DEK: `pillars-dek:{kid}:{data_aad}`. */
export function dekWrapAad(kid: string, dataAad: string): string {
  return `pillars-dek:${kid}:${dataAad}`;
}

/**
 * The collection for the `'*'` of a master's imported pillar tree. Rules apply in order of ID, so every other
 * collection overrides it, apart from `MASTER.secrets`.
 */
export const getStarCollectionId = (master: string): string => `0--${master}`;
