// Everyday commands name scopes, so this is apart from `estate-files.ts`, whose schemas are slow to build.

import { z } from 'zod';
import { zCollectionId, zMasterIdOrServices, zMinionId, zPlainEnv } from '../names.ts';
import { isServiceMember } from '../pillars/service-members.ts';

/** The scope of one file. `base` is represented as an environment with that name. */
export const zFileScope = z.discriminatedUnion('kind', [
  z.strictObject({ kind: z.literal('env'), id: zPlainEnv }),
  z.strictObject({ kind: z.literal('collection'), id: zCollectionId }),
  z.strictObject({ kind: z.literal('minion'), master: zMasterIdOrServices, id: zMinionId }),
]);
export type FileScope = z.output<typeof zFileScope>;

/** Returns a human-readable name that is unique to the scope. */
export function formatFileScope(scope: FileScope): string {
  if (scope.kind === 'minion' && isServiceMember(scope)) return `service ${scope.id}`;
  if (scope.kind === 'minion') return `minion ${scope.master}/${scope.id}`;
  return scope.kind === 'env' && scope.id === 'base' ? 'base' : `${scope.kind} ${scope.id}`;
}
