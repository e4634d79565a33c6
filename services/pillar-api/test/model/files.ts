// Translates between a repository's files and the model.
import { type Estate, isService, parseScope, SECRETS_COLLECTION } from './estate.ts';
import type { FileRecord } from './run.ts';
import { findOwner } from './users.ts';

/** Each team has a repository with its name. `shared` owns `base` and the master's secrets, and none has a service. */
export function isInRepository(estate: Estate, repository: string, scope: string): boolean {
  if (repository === 'shared') return scope === 'base' || scope === `collection ${SECRETS_COLLECTION}`;
  if (isService(parseScope(scope).id)) return false;
  return !scope.startsWith('task') && findOwner(estate, scope) === repository;
}

export function toFileScope(scope: string): object {
  const { kind, id } = parseScope(scope);
  if (kind === 'base') return { kind: 'env', id: 'base' };
  const [master, minion] = id.split('/');
  return kind === 'minion' ? { kind, master, id: minion } : { kind, id };
}

export function getFileAddress({ scope, name }: FileRecord): string {
  const { kind, master, id } = scope as Record<string, string>;
  if (kind === 'minion') return `minion ${master}/${id} ${name}`;
  return id === 'base' ? `base ${name}` : `${kind} ${id} ${name}`;
}
