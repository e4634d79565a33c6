import { existsSync, globSync } from 'node:fs';
import path from 'node:path';
import { REPLACED_FILE_FAULTS } from '@colonnade/contracts/basics';
import { createFolderState, isSameKeyVersion, type KmsStateStore, type RootKey } from '@colonnade/keyring';
import {
  checkJson,
  type NeededFile,
  type NeededFileRule,
  trackInMemoryFileCopies,
} from '@colonnade/service-kit/restart';
import type { KmsConfig } from '../config.ts';
import { decodeKeyText, loadKek } from '../keyring/configured-keys.ts';
import { USED_GRANTS_FOLDER } from '../spent-tokens.ts';
import { trackRemovedEntries } from './removed-entries.ts';

/** Lists the files of the root key and the KEK, which must keep the keys that they hold now. */
export function listKeyFiles({
  rootKeyFile,
  kekFile,
  kid,
}: Pick<KmsConfig, 'rootKeyFile' | 'kekFile' | 'kid'>): NeededFileRule[] {
  return [rootKeyFile, kekFile].flatMap((file) => {
    if (file === undefined) return [];
    const check = (_: Buffer, previous: Buffer) => {
      const key = loadKek({ file, kid })?.key.export();
      return key?.equals(decodeKeyText(previous) ?? previous) ? undefined : REPLACED_FILE_FAULTS.key;
    };
    return { path: file, isIrreplaceable: true, check };
  });
}

/**
 * Opens a state folder, and keeps copies of its lasting files. Each write updates its copy before it returns, because a
 * stale copy would undo a revocation or lose a new key.
 */
export function openStateFolderWithCopies(
  dir: string,
  root: RootKey | undefined,
): { state: KmsStateStore; listFiles(): NeededFile[] } {
  const folder = createFolderState(dir);
  const removals = trackRemovedEntries(dir);
  const groups = new Set<string>();
  const kinds = Object.entries(buildRulesByPattern(dir, root, removals.wasRemoved));
  const listRules = (find: (pattern: string) => string[]) =>
    kinds.flatMap(([pattern, buildRule]) =>
      find(pattern)
        .map(folder.locate)
        .map((file) => ({ path: file, isPrivate: true, check: checkJson, ...buildRule(file) })),
    );
  const copies = trackInMemoryFileCopies(() => listRules((pattern) => globSync(pattern, { cwd: dir })));
  const update = (name: string) => () => {
    for (const rule of listRules((pattern) => (path.matchesGlob(name, pattern) ? [name] : [])))
      copies.update(rule);
  };
  const state: KmsStateStore = {
    ...folder,
    open(group) {
      folder.open(group);
      groups.add(group);
    },
    create: (name, schema, content) => folder.create(name, schema, content).finally(update(name)),
    replace: (name, schema, content) => folder.replace(name, schema, content).finally(update(name)),
    async remove(name) {
      await removals.announce(name);
      return await folder.remove(name).finally(update(name));
    },
  };
  state.open(USED_GRANTS_FOLDER);
  const toNeededFolder = (group: string): NeededFile => ({
    path: folder.locate(group),
    findProblem: () => (existsSync(folder.locate(group)) ? undefined : 'is missing'),
    writeBack: async () => folder.open(group),
  });
  // Folders come last, because an empty revoked/ would make revoked tokens valid.
  return { state, listFiles: () => [...copies(), ...Array.from(groups, toNeededFolder)] };
}

/** One-time tokens are left out, so that a used one never comes back. */
function buildRulesByPattern(
  dir: string,
  root: RootKey | undefined,
  wasRemoved: (file: string, lastContent: Buffer) => boolean,
): Record<string, (file: string) => Partial<NeededFileRule>> {
  const checkVersion = (content: Buffer, previous: Buffer) =>
    isSameKeyVersion(content, previous, root) ? undefined : REPLACED_FILE_FAULTS.key;
  const hasLaterStep = (name: string) =>
    globSync(`${name.split('.')[0]}.*.json`, { cwd: path.join(dir, 'authorities') }).some(
      (other) => other > name,
    );
  return {
    'keyring/*/v*.json': () => ({ check: checkVersion }),
    '{identity-key,mac-key,keyring/*.changes/*,service-collections/*}.json': () => ({}),
    'authorities/*.json': (file) => ({ isRetired: () => hasLaterStep(path.basename(file)) }),
    '{readers,team-roles,revoked,host-keys,enrolled-services,service-keys}/*': (file) => ({
      isRetired: (content) => wasRemoved(file, content),
    }),
  };
}
