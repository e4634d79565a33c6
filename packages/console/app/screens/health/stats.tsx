import type { HealthReport } from '@colonnade/contracts';
import { pluralize } from '@colonnade/contracts/plural';
import { DAY_MS } from '@colonnade/contracts/time';
import { formatNumber } from '../../lib/format.ts';

/** `isUrgent` marks a figure that needs attention. */
type Stat = { label: string; value: number | string; isUrgent?: boolean };

export function HealthStats({ report }: { report: HealthReport }) {
  return (
    <ul class="figures" aria-label="Figures">
      {computeStats(report).map(({ label, value, isUrgent }) => (
        <li key={label}>
          <b class={isUrgent ? 'urgent' : undefined}>
            {typeof value === 'number' ? formatNumber(value) : value}
          </b>{' '}
          {label}
        </li>
      ))}
    </ul>
  );
}

function computeStats({ problems, services, streams, readers, ends }: HealthReport): Stat[] {
  const urgentCount = problems.filter(({ urgency }) => urgency === 'now').length;
  const upcomingCount = problems.length - urgentCount;
  const maxUsage = Math.max(
    0,
    ...streams.map(({ bytes, max_bytes }) => (max_bytes > 0 ? bytes / max_bytes : 0)),
  );
  const nextExpiry = ends.find(({ at }) => Date.parse(at) > Date.now());
  const days = nextExpiry && Math.floor((Date.parse(nextExpiry.at) - Date.now()) / DAY_MS);
  return [
    { label: `${pluralize(urgentCount, 'problem')} now`, value: urgentCount, isUrgent: urgentCount > 0 },
    {
      label: `${pluralize(upcomingCount, 'problem')} to fix soon`,
      value: upcomingCount,
      isUrgent: upcomingCount > 0,
    },
    {
      label: pluralize(services.length, 'process responding', 'processes responding'),
      value: services.length,
    },
    { label: 'messages waiting', value: readers.reduce((sum, { waiting }) => sum + waiting, 0) },
    { label: 'of the fullest stream is used', value: `${Math.round(100 * maxUsage)} %` },
    ...(days === undefined ? [] : [{ label: `${pluralize(days, 'day')} to the next expiry`, value: days }]),
  ];
}
