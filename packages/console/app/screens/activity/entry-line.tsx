import { parseEnv } from '@colonnade/contracts/pillarenv';
import { escapeInvisible, formatName } from '@colonnade/value/json';
import { useState } from 'preact/hooks';
import { useLoad } from '../../api/load.ts';
import { hasGlobalPermission } from '../../api/permissions.ts';
import { type PillarVersionView, readVersions } from '../../api/pillars.ts';
import { Button, GenerationsLink, Time } from '../../components/controls.tsx';
import { EmergencyLabel } from '../../components/emergency-label.tsx';
import { Icon } from '../../components/icon.tsx';
import { describeRelativeToShownValue } from '../../lib/changes.ts';
import { formatDateTime, formatTimeOfDay } from '../../lib/format.ts';
import { linkTo } from '../../lib/router.ts';
import { describeScope } from '../../lib/scopes.ts';
import { formatShortValue } from '../../lib/values.ts';
import { RetryHooksForm } from '../health/run-hooks.tsx';
import type { ActivityEntry } from './entry.ts';
import { GenerationMinions } from './generation-minions.tsx';
import { describeEntry, maskSealedFieldIds } from './wording.ts';

/** A version matches an audit record if the same user wrote it at most this long before the record. */
const SAME_REQUEST_MS = 5000;

/** One activity entry, which expands to show its details. */
export function EntryLine({ entry, hasValues }: { entry: ActivityEntry; hasValues: boolean }) {
  const { at, kind, user, link, rest, details, outcome } = entry;
  const [isOpen, setOpen] = useState(false);
  const needsHistory = entry.isMove === true || entry.mightBeEmergency === true;
  const { version, before } = useVersion(entry, hasValues || isOpen || needsHistory);
  const { action, object, where } = describeEntry(entry, withScopeName(version), withScopeName(before));
  const reason = entry.reason || version?.reason;
  const auditedEmergency = outcome?.result === 'emergency' ? outcome.proposal : undefined;
  const emergency = entry.clock === undefined ? auditedEmergency : version?.emergency;
  const proposal = emergency === undefined && outcome?.proposal && linkTo(['proposals', outcome.proposal]);
  const rows = Object.entries({ Time: formatDateTime(at), ...details }).filter(([, text]) => text !== '');
  return (
    <li class={`event ${kind}`}>
      <Time at={at} format={formatTimeOfDay} />
      <Icon name={kind} />
      <p>
        {entry.cluster !== undefined && (
          <>
            <a class="kind" href={linkTo(['activity'], { cluster: entry.cluster })}>
              cluster {formatName(entry.cluster)}
            </a>{' '}
          </>
        )}
        <b>{user}</b> {action}
        {object && ' '}
        {link ? (
          <a class="mono" href={link}>
            {formatName(object)}
          </a>
        ) : (
          <span class="mono">{formatName(object)}</span>
        )}
        {where && <EntryScope text={where} pillarenv={version?.pillarenv} />}
        {entry.subject && (
          <>
            {' for '}
            <a href={entry.subject.link}>{escapeInvisible(entry.subject.text)}</a>
          </>
        )}
        {entry.generationOfRun && (
          <>
            {' in '}
            <GenerationsLink id={entry.generationOfRun}>
              the generation of {formatTimeOfDay(entry.generationOfRun)}
            </GenerationsLink>
          </>
        )}
        {rest}
        {emergency !== undefined && <EmergencyLabel proposal={emergency} />}
        {proposal && proposal !== link && (
          <>
            {' '}
            (<a href={proposal}>proposal</a>)
          </>
        )}
        {reason && <q>{reason}</q>}
      </p>
      <span class="value mono">
        {version && version.op !== 'move' && (
          <>
            <span>{maskSealedFieldIds(formatShortValue(version))}</span>
            {before && (
              <small class="was">
                {maskSealedFieldIds(describeRelativeToShownValue(version, 'was', before))}
              </small>
            )}
          </>
        )}
      </span>
      <button
        type="button"
        class="bare"
        aria-label="Details"
        aria-expanded={isOpen}
        onClick={() => setOpen(!isOpen)}
      >
        <Icon name="next" />
      </button>
      {isOpen && (
        <dl>
          {rows.map(([term, text]) => (
            <div key={term}>
              <dt>{term}</dt>
              <dd class="mono">{text}</dd>
            </div>
          ))}
          {entry.generation && <GenerationMinions id={entry.generation} />}
        </dl>
      )}
      {isOpen && entry.retry && hasGlobalPermission('hook:run') && <RetryRun {...entry.retry} />}
    </li>
  );
}

function RetryRun(run: NonNullable<ActivityEntry['retry']>) {
  const [isConfirming, setConfirming] = useState(false);
  return (
    <div class="retry">
      {isConfirming ? (
        <RetryHooksForm {...run} onClose={() => setConfirming(false)} />
      ) : (
        <Button onClick={() => setConfirming(true)}>Run the hooks again</Button>
      )}
    </div>
  );
}

/** A task's ID tells people little, so it becomes a link to the task. */
function EntryScope({ text, pillarenv = '' }: { text: string; pillarenv?: string }) {
  if (text !== ` in ${pillarenv}` || parseEnv(pillarenv).kind !== 'task')
    return <span class="faint">{text}</span>;
  return (
    <span class="faint">
      {' in '}
      <a href={describeScope(pillarenv).link} title={pillarenv}>
        a task
      </a>
    </span>
  );
}

function withScopeName(version: PillarVersionView | undefined) {
  return version && { ...version, place: describeScope(version.pillarenv).name };
}

/** Finds the pillar version that an entry wrote, and the version before it. */
function useVersion({ pid, clock, at: recordedAt, user, outcome }: ActivityEntry, isEnabled: boolean) {
  const loaded = useLoad(
    (signal) => (pid && isEnabled ? readVersions(pid, undefined, signal) : undefined),
    [pid, isEnabled],
  );
  const versions = loaded.data?.items ?? [];
  const index = versions.findIndex((version) => {
    if (clock !== undefined) return version.clock === clock;
    const earlierMs = Date.parse(recordedAt) - Date.parse(version.at);
    return version.by === (outcome?.author || user) && earlierMs >= 0 && earlierMs < SAME_REQUEST_MS;
  });
  return { version: versions[index], before: index < 0 ? undefined : versions[index + 1] };
}
