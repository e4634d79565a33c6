import type { HealthReport, PartName } from '@colonnade/contracts';

type Sample = Pick<HealthReport, 'at' | 'parts' | 'services'>;

const WINDOW_MS = 60_000;

/** Keeps the last minute of reports. It starts over when a process starts or stops, because the counters jump then. */
export function addSample(samples: readonly Sample[], next: Sample): Sample[] {
  const processesOf = ({ services }: Sample) => services.map((one) => `${one.name} ${one.started_at}`).join();
  const isComparable = (one: Sample) =>
    Date.parse(next.at) - Date.parse(one.at) <= WINDOW_MS && processesOf(one) === processesOf(next);
  return [...samples.filter(isComparable), next];
}

/** Returns how much a part's counter has grown across the samples. Nothing is extrapolated. */
export function growthOf(samples: readonly Sample[], name: PartName): number {
  const counts = samples.map(({ parts }) => parts?.find((one) => one.name === name)?.count);
  const [first, last] = [counts.find((count) => count !== undefined), counts.at(-1)];
  return first === undefined || last === undefined ? 0 : Math.max(0, last - first);
}
