import type { HealthPart, HealthReport, PartName } from '@colonnade/contracts';
import { Icon } from '../../components/icon.tsx';
import { formatAgo, formatCount, withLocalTimes } from '../../lib/format.ts';
import { listFindings, toSystemViewRemedyPage } from '../health/findings.ts';
import { Problems, RemedyLink } from '../health/problems.tsx';
import { getPartHealth, PART_DESCRIPTIONS } from './parts.ts';
import { PartStateBadge } from './status-badge.tsx';
import { linkToView, type ViewId } from './views.ts';

/** The states and problems of the parts whose boxes lead to this view. */
export function PartHealthSummary({ report, view }: { report: HealthReport; view: ViewId }) {
  const names = (Object.keys(PART_DESCRIPTIONS) as PartName[]).filter(
    (name) => PART_DESCRIPTIONS[name].view === view,
  );
  const parts = names.map((name) => getPartHealth(report, name));
  const findings = listFindings(report).filter(
    (finding) => finding.view === view || finding.remedy?.link === linkToView(view),
  );
  return (
    <>
      <div class="sheets">
        {parts.map((part) => (
          <PartCard key={part.name} part={part} report={report} />
        ))}
      </div>
      <Problems findings={findings} />
    </>
  );
}

/** Explains the parts that need attention although their trouble is too recent to count as a problem. */
export function EarlyWarnings({ report: { parts = [] } }: { report: HealthReport }) {
  return parts
    .filter(({ state, problems }) => state === 'warning' && problems.length === 0)
    .map(({ name, note }) => (
      <li key={name} class="soon">
        <Icon name="soon" />
        <div>
          <h2>{PART_DESCRIPTIONS[name].title} needs attention</h2>
          <p>{note && withLocalTimes(note)}</p>
        </div>
        <RemedyLink remedy={toSystemViewRemedyPage(PART_DESCRIPTIONS[name].view)} />
      </li>
    ));
}

function PartCard({
  part: { name, state, note, count },
  report,
}: {
  part: HealthPart;
  report: HealthReport;
}) {
  const { title, role, unit, setup } = PART_DESCRIPTIONS[name];
  const processes = report.services.filter((service) => service.name === name);
  return (
    <section class="sheet spaced" aria-label={title}>
      <h2>
        {title} <PartStateBadge name={name} state={state} />
      </h2>
      <p class="faint">
        {role}. {unit && count !== undefined && `${formatCount(count, unit)} so far.`}
      </p>
      {note && <p>{withLocalTimes(note)}</p>}
      {state === 'absent' && setup && (
        <>
          <p>{setup.instructions}</p>
          <code class="command">{setup.command}</code>
        </>
      )}
      {processes.map(({ version, started_at }) => (
        <p class="faint">
          Version {version}, started {formatAgo(started_at)}.
        </p>
      ))}
    </section>
  );
}
