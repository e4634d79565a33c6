import type { HealthReport, PartName } from '@colonnade/contracts';

type Sample = Pick<HealthReport, 'at' | 'parts' | 'services'>;

const WINDOW_MS = 60_000;

/** Keeps the last minute of reports. It starts over when a process starts or stops, because the counters jump then. */
export function addSample(samples: readonly Sample[], next: Sample): Sample[] {
  const getProcessKey = ({ services }: Sample) =>
    services.map((service) => `${service.name} ${service.started_at}`).join();
  const isComparable = (sample: Sample) =>
    Date.parse(next.at) - Date.parse(sample.at) <= WINDOW_MS && getProcessKey(sample) === getProcessKey(next);
  return [...samples.filter(isComparable), next];
}

/** Returns how much a part's counter has grown across the samples. Nothing is extrapolated. */
export function computeCounterGrowth(samples: readonly Sample[], name: PartName): number {
  const counts = samples.map(({ parts }) => parts?.find((part) => part.name === name)?.count);
  const first = counts.find((count) => count !== undefined);
  const last = counts.at(-1);
  return first === undefined || last === undefined ? 0 : Math.max(0, last - first);
}
