import type { Value } from '@colonnade/value/json';
import { signal } from '@preact/signals';

export type EditPillarTask = { kind: 'change'; pid: string };
export type ReplaceSecretFieldTask = { kind: 'field'; pid: string; field: string; marker: Value };
export type CreatePillarTask = {
  kind: 'create';
  pillarenv: string;
  /** Other scopes that the user may choose. */
  scopes?: readonly string[];
  /** Set for an override, whose name is fixed. */
  name?: string;
  /** Set for a lookup secret, which is entered by the tree's name. The name is empty unless the secret exists. */
  lookup?: { name: string };
  /** The outline that the scope inherits. */
  start?: Value;
  /** Set if the inherited value is wholly or partly secret. */
  inherits?: 'secret' | 'secret fields';
  /** Whether the inherited pillar is hidden. */
  hidden?: boolean;
  /** The scopes of overridden layers that hold a secret, which merging would expose. */
  secretsBelow?: readonly string[];
  /** The scopes of overridden layers that are hidden. A merge would hide the whole pillar. */
  hiddenBelow?: readonly string[];
};

export type EditorTask = EditPillarTask | ReplaceSecretFieldTask | CreatePillarTask;
export type MasterAndMinionId = { master: string; minion_id: string };

/** `minion` is set when the editor is opened from a minion's screen. */
export type EditorRequest<T extends EditorTask = EditorTask> = {
  task: T;
  minion?: MasterAndMinionId;
  onClose?: () => void;
};

export const editorRequest = signal<EditorRequest | undefined>(undefined);

export function openEditor(request: EditorRequest): void {
  editorRequest.value = request;
}

/** Closes the editor and keeps its draft. */
export function closeEditor(): void {
  const request = editorRequest.peek();
  editorRequest.value = undefined;
  request?.onClose?.();
}

/** Tasks with the same key share a draft. */
export function getDraftKey(task: EditorTask): string {
  if (task.kind === 'create') return JSON.stringify([task.pillarenv, task.name ?? task.lookup ?? null]);
  return task.kind === 'field' ? `${task.pid} ${task.field}` : task.pid;
}
