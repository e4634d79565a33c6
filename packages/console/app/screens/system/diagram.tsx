import type { HealthPart, HealthReport, PartName } from '@colonnade/contracts';
import { useMemo, useRef } from 'preact/hooks';
import { formatAgo, formatCount, formatNumber } from '../../lib/format.ts';
import { getPartHealth, PART_DESCRIPTIONS } from './parts.ts';
import { listUnfinishedRotations } from './rotation-state.ts';
import { PartStateBadge } from './status-badge.tsx';
import { addSample, computeCounterGrowth } from './traffic.ts';
import { linkToView } from './views.ts';

/** The `grid-area` on a wide screen, where the services stand on NATS, and on a narrow one, where they hang from it. */
type GridArea = readonly [wide: string, narrow: string];

const GRID_AREAS: Record<PartName, GridArea> = {
  masters: ['1 / 6 / span 1 / span 2', '10 / 4 / span 2'],
  exchange: ['3 / 2 / span 1 / span 2', '3 / 4 / span 2'],
  store: ['3 / 4 / span 1 / span 2', '5 / 4 / span 2'],
  redis: ['3 / 6 / span 1 / span 2', '7 / 4 / span 2'],
  'audit-log': ['3 / 8 / span 1 / span 2', '12 / 4 / span 2'],
  'audit-webhook': ['3 / 10 / span 1 / span 2', '14 / 4 / span 2'],
  'crypto-kms': ['5 / 1 / span 1 / span 2', '2 / 2 / span 2'],
  'pillar-api': ['5 / 3 / span 1 / span 2', '4 / 2 / span 2'],
  'pillar-merger': ['5 / 5 / span 1 / span 2', '6 / 2 / span 2'],
  'hook-runner': ['5 / 7 / span 1 / span 2', '10 / 2 / span 2'],
  'audit-sink': ['5 / 9 / span 1 / span 2', '13 / 2 / span 2'],
  'tls-rotator': ['5 / 11 / span 1 / span 2', '15 / 2 / span 2'],
  nats: ['7 / 1 / span 1 / span 12', '1 / 1 / span 1 / span 4'],
};

/** A wire moves while the counter of the part `measuredBy` grows. Without `measuredBy`, no counter measures it. */
type Wire = { ends: readonly [PartName, PartName]; area: GridArea; measuredBy?: PartName };

const WIRES: readonly Wire[] = [
  { ends: ['masters', 'redis'], area: ['2 / 6 / span 1 / span 2', '9 / 4'], measuredBy: 'pillar-merger' },
  { ends: ['exchange', 'pillar-api'], area: ['4 / 3', '4 / 3'] },
  { ends: ['store', 'pillar-api'], area: ['4 / 4', '5 / 3'], measuredBy: 'store' },
  { ends: ['store', 'pillar-merger'], area: ['4 / 5', '6 / 3'], measuredBy: 'pillar-merger' },
  { ends: ['redis', 'pillar-merger'], area: ['4 / 6', '7 / 3'], measuredBy: 'pillar-merger' },
  { ends: ['audit-log', 'audit-sink'], area: ['4 / 9', '13 / 3'], measuredBy: 'audit-log' },
  { ends: ['audit-webhook', 'audit-sink'], area: ['4 / 10', '14 / 3'], measuredBy: 'audit-webhook' },
  {
    ends: ['crypto-kms', 'nats'],
    area: ['6 / 1 / span 1 / span 2', '2 / 1 / span 2'],
    measuredBy: 'crypto-kms',
  },
  {
    ends: ['pillar-api', 'nats'],
    area: ['6 / 3 / span 1 / span 2', '4 / 1 / span 2'],
    measuredBy: 'pillar-api',
  },
  {
    ends: ['pillar-merger', 'nats'],
    area: ['6 / 5 / span 1 / span 2', '6 / 1 / span 2'],
    measuredBy: 'pillar-merger',
  },
  {
    ends: ['hook-runner', 'nats'],
    area: ['6 / 7 / span 1 / span 2', '10 / 1 / span 2'],
    measuredBy: 'hook-runner',
  },
  {
    ends: ['audit-sink', 'nats'],
    area: ['6 / 9 / span 1 / span 2', '13 / 1 / span 2'],
    measuredBy: 'audit-sink',
  },
  { ends: ['tls-rotator', 'nats'], area: ['6 / 11 / span 1 / span 2', '15 / 1 / span 2'] },
];

const toGridStyle = ([wide, narrow]: GridArea) => ({ '--wide': wide, '--narrow': narrow });

/** The six services and everything that they work with. Each box links to its view. */
export function Diagram({ report }: { report: HealthReport }) {
  const samplesRef = useRef<ReturnType<typeof addSample>>([]);
  const samples = useMemo(() => {
    samplesRef.current = addSample(samplesRef.current, report);
    return samplesRef.current;
  }, [report]);
  const getWireClass = ({ ends, measuredBy }: Wire) => {
    if (ends.some((name) => ['absent', 'down'].includes(getPartHealth(report, name).state))) return 'cut';
    return measuredBy && computeCounterGrowth(samples, measuredBy) ? 'moving' : '';
  };
  return (
    <section class="diagram" aria-label="Diagram of the system">
      <div class="boxes">
        <i class="trunk" />
        {WIRES.map((wire) => (
          <i
            key={wire.ends.join()}
            class={`wire from-${wire.ends[0]} ${getWireClass(wire)}`}
            style={toGridStyle(wire.area)}
          />
        ))}
        {(Object.keys(GRID_AREAS) as PartName[]).map((name) => (
          <Box
            key={name}
            part={getPartHealth(report, name)}
            report={report}
            growth={computeCounterGrowth(samples, name)}
          />
        ))}
      </div>
      <ul class="legend" aria-hidden="true">
        <li>
          <i class="wire moving" /> traffic in the last minute (+)
        </li>
        <li>
          <i class="wire" /> none measured
        </li>
        <li>
          <i class="wire cut" /> not connected
        </li>
      </ul>
    </section>
  );
}

function Box({ part, report, growth }: { part: HealthPart; report: HealthReport; growth: number }) {
  const { name, state, count } = part;
  const { title, role, view, unit, setup } = PART_DESCRIPTIONS[name];
  const processes = report.services.filter((service) => service.name === name).length;
  const isService = WIRES.some(({ ends }) => ends[0] === name && ends[1] === 'nats');
  return (
    <a
      class={`box box-${name} is-${state} ${isService ? 'service' : ''}`}
      href={linkToView(view)}
      style={toGridStyle(GRID_AREAS[name])}
    >
      <b>
        {title} {processes > 1 && <small>× {processes}</small>}
      </b>
      <small class="role">{role}</small>
      <PartStateBadge name={name} state={state} />
      <small class="count">
        {state === 'absent' && setup?.hint}
        {state !== 'absent' &&
          (unit && count !== undefined ? formatCount(count, unit) : describeWork(part, report))}
        {growth > 0 && <em> +{formatNumber(growth)}</em>}
      </small>
    </a>
  );
}

/** Says what a part without a counter has done. */
function describeWork({ name }: HealthPart, { minions, rotations }: HealthReport): string | undefined {
  if (name === 'masters' && minions)
    return minions.last_served_at
      ? `Last pillar ${formatAgo(minions.last_served_at)}`
      : 'No pillar served yet';
  if (name !== 'tls-rotator' || rotations === undefined) return undefined;
  const unfinished = listUnfinishedRotations(rotations).length;
  return unfinished > 0
    ? `${formatCount(unfinished, 'rotation')} in progress`
    : formatCount(rotations.length, 'certificate');
}
