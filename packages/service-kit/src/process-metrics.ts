import process from 'node:process';
import { setTimeout as delay } from 'node:timers/promises';
import { type Counter, collectDefaultMetrics, type Registry } from 'prom-client';

const LAG_SAMPLE_MS = 10;

/**
 * Adds the standard metrics of a Node.js process. From then on, the process wakes a hundred times a second to sample
 * the event loop's lag, so call this only once someone reads them.
 */
export async function addProcessMetrics(registry: Registry): Promise<void> {
  const { user, system } = process.cpuUsage();
  collectDefaultMetrics({ register: registry, eventLoopMonitoringPrecision: LAG_SAMPLE_MS });
  // prom-client counts CPU time only from now on.
  for (const [name, microseconds] of Object.entries({
    process_cpu_user_seconds_total: user,
    process_cpu_system_seconds_total: system,
    process_cpu_seconds_total: user + system,
  }))
    (registry.getSingleMetric(name) as Counter).inc(microseconds / 1e6);
  // The lag has no value until the sampler has woken twice.
  await delay(2 * LAG_SAMPLE_MS);
  await delay(2 * LAG_SAMPLE_MS);
}
