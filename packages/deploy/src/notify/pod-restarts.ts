// Finds the restarts that NATS's liveness probes have caused. `health` can't see them, but the pods' status has them.
import { NATS_RESTART_BRAKE, zNatsRestarts } from '@colonnade/contracts';
import { describeNatsRestarts } from '@colonnade/health';
import { kubectl } from '../backup/pods.ts';
import { type Installation, listHostsRunningPart } from '../installation.ts';
import type { ObservedProblem } from './observe.ts';

const TIMEOUT_MS = 15_000;

type Pod = {
  metadata: { name: string };
  status?: {
    containerStatuses?: { lastState?: { terminated?: { message?: string; finishedAt: string } } }[];
  };
};

/** Includes the exchange's pods even if there are none, because the watcher's colonnade.yaml doesn't say. */
export const listNatsPodNames = (site: Installation): string[] =>
  listHostsRunningPart(site, 'nats').flatMap((_, index) => [`nats-${index}`, `exchange-${index}`]);

/** Returns nothing outside Kubernetes, or if the pods can't be read. */
export async function observePodRestarts(site: Installation): Promise<ObservedProblem[]> {
  if (site.config.kubernetes === undefined) return [];
  const signal = AbortSignal.any([site.signal, AbortSignal.timeout(TIMEOUT_MS)]);
  const args = ['get', 'pods', ...listNatsPodNames(site), '--ignore-not-found', '--output=json'];
  const list = JSON.parse((await kubectl({ ...site, signal }, args).catch(() => '')) || '{"items": []}');
  const pods: Pod[] = list.items ?? [list];
  return pods.flatMap(({ metadata: { name }, status }) =>
    (status?.containerStatuses ?? []).flatMap(({ lastState }) => {
      const { message, finishedAt = '' } = lastState?.terminated ?? {};
      const { data: fault } = zNatsRestarts.shape.fault.safeParse(message?.trim());
      if (fault === undefined || Date.now() - Date.parse(finishedAt) >= NATS_RESTART_BRAKE.spanMs) return [];
      const server = name.startsWith('nats') ? 'nats' : 'exchange';
      const { check, about, problem } = describeNatsRestarts(name, { server, fault, is_braked: false });
      return { key: `${check} ${about}`, check, about, ...problem };
    }),
  );
}
