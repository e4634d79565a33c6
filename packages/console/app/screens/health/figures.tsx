import type { HealthReport } from '@colonnade/contracts';
import { plural } from '@colonnade/contracts/words';
import { DAY_MS, formatNumber } from '../../lib/format.ts';

/** `isUrgent` marks a figure that needs attention. */
type Figure = { label: string; value: number | string; isUrgent?: boolean };

export function Figures({ report }: { report: HealthReport }) {
  return (
    <ul class="figures" aria-label="Figures">
      {figuresOf(report).map(({ label, value, isUrgent }) => (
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

function figuresOf({ problems, services, streams, readers, ends }: HealthReport): Figure[] {
  const now = problems.filter(({ urgency }) => urgency === 'now').length;
  const soon = problems.length - now;
  const fullest = Math.max(
    0,
    ...streams.map(({ bytes, max_bytes }) => (max_bytes > 0 ? bytes / max_bytes : 0)),
  );
  const next = ends.find(({ at }) => Date.parse(at) > Date.now());
  const days = next && Math.floor((Date.parse(next.at) - Date.now()) / DAY_MS);
  return [
    { label: `${plural(now, 'problem')} now`, value: now, isUrgent: now > 0 },
    { label: `${plural(soon, 'problem')} to fix soon`, value: soon, isUrgent: soon > 0 },
    { label: plural(services.length, 'process responding', 'processes responding'), value: services.length },
    { label: 'messages waiting', value: readers.reduce((sum, { waiting }) => sum + waiting, 0) },
    { label: 'of the fullest stream is used', value: `${Math.round(100 * fullest)} %` },
    ...(days === undefined ? [] : [{ label: `${plural(days, 'day')} to the next expiry`, value: days }]),
  ];
}
