import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { kubectl } from '../backup/pods.ts';
import type { Installation } from '../installation.ts';
import { createTempDir } from '../temp-dir.ts';
import { NOTIFY_STATE_FILE, type NotifyStateStore } from './state.ts';

export const NOTIFY_CONFIG_MAP = 'notify-job';

/**
 * Flux would remove a field that kubectl's default manager has written, and a server-side apply would remove the labels
 * and annotations that a GitOps tool has applied on the client side.
 */
const PATCH_ARGS = [
  'patch',
  'configmap',
  NOTIFY_CONFIG_MAP,
  '--type=merge',
  '--field-manager=colonnade-notify',
];

/** Keeps the watcher's state in the cluster. Unlike a volume, that doesn't tie the job to a node that may be lost. */
export function openConfigMapStateStore(site: Installation): NotifyStateStore {
  return {
    async read() {
      const { data } = JSON.parse(
        await kubectl(site, ['get', 'configmap', NOTIFY_CONFIG_MAP, '--output=json']),
      );
      return [data?.[NOTIFY_STATE_FILE] ?? ''];
    },
    async save(text) {
      // The state may be too large for an argument.
      await using temp = await createTempDir();
      const file = path.join(temp.dir, 'patch.json');
      await writeFile(file, JSON.stringify({ data: { [NOTIFY_STATE_FILE]: text } }));
      await kubectl(site, [...PATCH_ARGS, `--patch-file=${file}`]);
    },
  };
}
