import type { HealthReport } from '@colonnade/contracts';
import { DAY_MS } from '@colonnade/contracts/time';
import { callApi, type ListItem } from '../../api/client.ts';
import { useLoad } from '../../api/load.ts';
import { Icon } from '../../components/icon.tsx';
import { formatCount, formatDateTime, formatShortTime, formatTimeOfDay, HOUR_MS } from '../../lib/format.ts';
import { linkTo } from '../../lib/router.ts';

/** The position of the current time on the timeline, in percent. */
const NOW_PERCENT = 60;
const LOOKAHEAD_MS = 90 * DAY_MS;
const POLL_INTERVAL_MS = 30_000;

type Mark = { at: string; text: string; hasFailed?: boolean };

/** Shows the last day and the next 90 days, with a lane for each kind of event. */
export function Timeline({
  report,
  keys,
}: {
  report: HealthReport;
  keys: ListItem<'GET /keys'>[] | undefined;
}) {
  const queryKey = [report.problems.length];
  const generations = useLoad((signal) => callApi('GET /generations', { signal }), queryKey, POLL_INTERVAL_MS)
    .data?.items;
  const runs = useLoad((signal) => callApi('GET /hooks/runs', { signal }), queryKey, POLL_INTERVAL_MS).data
    ?.items;
  const listExpiryMarks = (kind: string) =>
    report.ends
      .filter((expiry) => expiry.kind === kind)
      .map(({ at, name }) => ({ at, text: `${kind} ${name}` }));
  const hourMs = new Date().setMinutes(0, 0, 0);
  return (
    <div class="time" style={{ '--now': `${NOW_PERCENT}%` }}>
      <div class="lane axis">
        <span />
        <div class="track">
          {[22, 16, 10, 4]
            .map((hours) => hourMs - hours * HOUR_MS)
            .map((ms) => (
              <time key={ms} style={getPositionStyle(ms)}>
                {formatTimeOfDay(ms)}
              </time>
            ))}
          <time class="is" style={getPositionStyle(Date.now())}>
            now
          </time>
          {[30, 60].map((days) => (
            <time key={days} style={getPositionStyle(Date.now() + days * DAY_MS)}>
              {days} days
            </time>
          ))}
        </div>
      </div>
      <Lane
        title="Services"
        noun="start"
        marks={report.services.map(({ name, started_at: at }) => ({ at, text: `${name} started` }))}
      />
      <Lane
        title="Generations"
        noun="run"
        link={linkTo(['activity'], { show: 'generations' })}
        marks={generations?.map((generation) => ({
          at: generation.id,
          text:
            generation.failed_count > 0
              ? `failed for ${formatCount(generation.failed_count, 'minion')}`
              : generation.status === 'failed'
                ? 'failed'
                : `${formatCount(generation.updated_count, 'minion')} updated`,
          hasFailed: generation.status === 'failed' || generation.failed_count > 0,
        }))}
      />
      <Lane
        title="Hooks"
        noun="run"
        link={linkTo(['activity'], { show: 'hooks' })}
        marks={runs
          ?.filter(({ results }) => results.length > 0)
          .map((run) => ({ at: run.begun_at, text: run.event, hasFailed: run.status === 'error' }))}
      />
      <Lane
        title="Encryption keys"
        noun="version"
        marks={keys?.map((key) => ({ at: key.active_from, text: `${key.name}, version ${key.version}` }))}
      />
      <Lane title="Certificates" noun="expiry" marks={listExpiryMarks('certificate')} />
      <Lane title="API tokens" noun="expiry" marks={listExpiryMarks('token')} />
    </div>
  );
}

function Lane({
  title,
  noun,
  link,
  marks,
}: {
  title: string;
  noun: string;
  link?: string;
  marks: Mark[] | undefined;
}) {
  const sorted = marks?.toSorted((a, b) => Date.parse(a.at) - Date.parse(b.at)) ?? [];
  const next = sorted.find(({ at }) => Date.parse(at) > Date.now());
  const nearest = next ?? sorted.at(-1);
  const summary = nearest
    ? `${next ? 'Next' : 'Last'} ${noun} ${formatShortTime(nearest.at)}`
    : marks
      ? 'Nothing to show'
      : 'Unknown';
  const visibleMarks = sorted.filter(
    ({ at }) => Date.parse(at) > Date.now() - DAY_MS && Date.parse(at) < Date.now() + LOOKAHEAD_MS,
  );
  const labeledMark = visibleMarks.findLast(({ hasFailed }) => hasFailed) ?? nearest;
  return (
    <div class="lane">
      <b>
        {link ? <a href={link}>{title}</a> : title}
        <small>{summary}</small>
      </b>
      <div class="track" aria-hidden="true">
        {visibleMarks.map((mark) => (
          <i
            class={mark.hasFailed ? 'moment bad' : 'moment'}
            style={getPositionStyle(Date.parse(mark.at))}
            title={`${mark.text}, ${formatDateTime(mark.at)}`}
          >
            {mark.hasFailed && <Icon name="failed" />}
            {mark === labeledMark && <span>{mark.text}</span>}
          </i>
        ))}
      </div>
    </div>
  );
}

function getPositionStyle(ms: number) {
  const fromNowMs = ms - Date.now();
  return {
    left: `${NOW_PERCENT + fromNowMs * (fromNowMs < 0 ? NOW_PERCENT / DAY_MS : (100 - NOW_PERCENT) / LOOKAHEAD_MS)}%`,
  };
}
