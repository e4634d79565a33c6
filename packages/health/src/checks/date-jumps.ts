import { type DateJump, formatQuantity } from '@colonnade/contracts';
import type { HealthCheck } from '../check.ts';

const HOUR_MS = 3_600_000;

/** This is only a warning, because a host that was switched off or suspended looks the same. */
export const dateJumpCheck: HealthCheck = {
  name: 'date',
  warnsWhen:
    "a host's [date has jumped](../operate/outages.md#when-the-date-is-wrong), so nothing is deleted by age for a day",
  run({ vitals }) {
    const jumps = vitals.flatMap(({ host, service, date_jump }) =>
      date_jump ? { host, service, ...date_jump } : [],
    );
    return Array.from(
      Map.groupBy(jumps, ({ host }) => host),
      ([host, hostJumps]) => {
        const latest = hostJumps.reduce((a, b) => (b.wait_ms > a.wait_ms ? b : a));
        const services = [...new Set(hostJumps.map(({ service }) => service))].sort().join(', ');
        const wait = formatQuantity(Math.ceil(latest.wait_ms / HOUR_MS), 'hour');
        const effect = `Nothing is deleted by age (in ${services}) until it has held for another ${wait}`;
        const advice = 'If the date is wrong, correct it now. Otherwise, this warning clears by itself';
        return { about: host, warning: `The date on ${host} ${describeJump(latest)}. ${effect}. ${advice}.` };
      },
    );
  },
};

function describeJump({ by_ms, at_start }: DateJump): string {
  const hours = Math.round(Math.abs(by_ms) / HOUR_MS);
  const size = hours < 48 ? formatQuantity(hours, 'hour') : formatQuantity(Math.round(hours / 24), 'day');
  if (at_start)
    return `was ${size} ${by_ms > 0 ? 'later' : 'earlier'} at startup than when Colonnade last ran`;
  return `jumped ${by_ms > 0 ? 'ahead' : 'back'} by ${size}`;
}
