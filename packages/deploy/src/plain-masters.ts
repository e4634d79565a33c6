import { DAY_MS } from '@colonnade/contracts/time';
import type { DoctorFinding } from './doctor-finding.ts';
import { filterReachable, type Installation, listInstances } from './installation.ts';
import { fetchMetrics } from './servers/http.ts';
import { getErrorMessage } from './text.ts';

const CHECK_NAME = 'sealed bridge';
const LAST_PLAIN_REQUEST_METRIC =
  /^colonnade_merger_last_plain_request_timestamp_seconds\{.*?master="([^"]+)".*\} (\S+)$/gmu;
const SALT_BOX_ENABLED_METRIC = /^colonnade_merger_salt_box_enabled(?:\{.*\})? 1$/mu;
/** Only warn about recent plain requests, so that a master drops off the list once it is sealed. */
const RECENT_MS = DAY_MS;

/** Warns about masters whose tokens and pillars Redis can still read. */
export async function checkUnencryptedBridgeUse(site: Installation): Promise<DoctorFinding[]> {
  const requests = filterReachable(site, listInstances(site, ['pillar-merger'])).map((merger) =>
    fetchMetrics(site, merger),
  );
  const results = await Promise.allSettled(requests);
  const metrics = results.flatMap((result) => (result.status === 'fulfilled' ? result.value : []));
  const failure = results.find((result) => result.status === 'rejected');
  const findings = evaluateUnencryptedBridgeUse(metrics.join('\n'), Date.now());
  if (failure === undefined) return findings;
  // The merger's own check reports the failure.
  const detail = `cannot be checked on every merger: ${getErrorMessage(failure.reason)}`;
  return [
    ...findings.filter(({ warning }) => warning),
    { check: CHECK_NAME, ok: true, warning: true, detail },
  ];
}

/** @param metrics the metrics of all mergers, in Prometheus text format */
export function evaluateUnencryptedBridgeUse(metrics: string, nowMs: number): DoctorFinding[] {
  const lastMs = new Map<string, number>();
  for (const [, master = '', seconds] of metrics.matchAll(LAST_PLAIN_REQUEST_METRIC))
    lastMs.set(master, Math.max(lastMs.get(master) ?? 0, 1000 * Number(seconds)));
  const recent = [...lastMs].filter(([, atMs]) => nowMs - atMs < RECENT_MS).sort();
  const warnings = recent.map(
    ([master, atMs]) =>
      `${master} sends plain requests, the last at ${new Date(atMs).toISOString()}: see docs/salt/sealed-bridge.md to seal them`,
  );
  if (SALT_BOX_ENABLED_METRIC.test(metrics))
    warnings.push(
      "Salt.Box's channel is on, and its Redis can read the pillars: move its masters to the sealed bridge, then unset SALT_BOX_REDIS_URL",
    );
  if (warnings.length === 0)
    return [
      {
        check: CHECK_NAME,
        ok: true,
        detail: 'no plain requests in the last day (or since the mergers started)',
      },
    ];
  return warnings.map((detail) => ({ check: CHECK_NAME, ok: true, warning: true, detail }));
}
