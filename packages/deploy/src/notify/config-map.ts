import { kubectl } from '../backup/pods.ts';
import type { Installation } from '../installation.ts';
import { NOTIFY_STATE_FILE, type NotifyStateStore } from './state.ts';

export const NOTIFY_CONFIG_MAP = 'notify-job';

/** Flux would remove a field that kubectl's default manager has written. */
const APPLY_ARGS = [
  '--server-side',
  '--field-manager=colonnade-notify',
  '--force-conflicts',
  '--validate=false',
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
      const manifest = {
        apiVersion: 'v1',
        kind: 'ConfigMap',
        metadata: { name: NOTIFY_CONFIG_MAP },
        data: { [NOTIFY_STATE_FILE]: text },
      };
      await kubectl(site, ['apply', ...APPLY_ARGS, '--filename=-'], JSON.stringify(manifest));
    },
  };
}
