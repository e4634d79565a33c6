import type { HealthReport } from '@colonnade/contracts';
import { call, type Item } from '../../api/client.ts';
import { useLoad } from '../../api/load.ts';
import { linkTo } from '../../lib/address.ts';
import { DAY_MS, formatClock, formatCount, formatExact, formatWhen, HOUR_MS } from '../../lib/format.ts';
import { Icon } from '../../parts/icon.tsx';

/** The position of the current time on the timeline, in percent. */
const NOW = 60;
const AHEAD_MS = 90 * DAY_MS;
const EVERY_MS = 30_000;

type Mark = { at: string; text: string; hasFailed?: boolean };

/** Shows the last day and the next 90 days, with a lane for each kind of event. */
export function Timeline({ report, keys }: { report: HealthReport; keys: Item<'GET /keys'>[] | undefined }) {
  const question = [report.problems.length];
  const generations = useLoad((signal) => call('GET /generations', { signal }), question, EVERY_MS).data
    ?.items;
  const runs = useLoad((signal) => call('GET /hooks/runs', { signal }), question, EVERY_MS).data?.items;
  const endsOf = (kind: string) =>
    report.ends.filter((end) => end.kind === kind).map(({ at, name }) => ({ at, text: `${kind} ${name}` }));
  const hourMs = new Date().setMinutes(0, 0, 0);
  return (
    <div class="time" style={{ '--now': `${NOW}%` }}>
      <div class="lane axis">
        <span />
        <div class="track">
          {[22, 16, 10, 4]
            .map((hours) => hourMs - hours * HOUR_MS)
            .map((ms) => (
              <time key={ms} style={placeOf(ms)}>
                {formatClock(ms)}
              </time>
            ))}
          <time class="is" style={placeOf(Date.now())}>
            now
          </time>
          {[30, 60].map((days) => (
            <time key={days} style={placeOf(Date.now() + days * DAY_MS)}>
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
        marks={generations?.map((one) => ({
          at: one.id,
          text:
            one.failed_count > 0
              ? `failed for ${formatCount(one.failed_count, 'minion')}`
              : one.status === 'failed'
                ? 'failed'
                : `${formatCount(one.updated_count, 'minion')} updated`,
          hasFailed: one.status === 'failed' || one.failed_count > 0,
        }))}
      />
      <Lane
        title="Hooks"
        noun="run"
        link={linkTo(['activity'], { show: 'hooks' })}
        marks={runs
          ?.filter(({ results }) => results.length > 0)
          .map((one) => ({ at: one.begun_at, text: one.event, hasFailed: one.status === 'error' }))}
      />
      <Lane
        title="Encryption keys"
        noun="version"
        marks={keys?.map((one) => ({ at: one.active_from, text: `${one.name}, version ${one.version}` }))}
      />
      <Lane title="Certificates" noun="expiry" marks={endsOf('certificate')} />
      <Lane title="API tokens" noun="expiry" marks={endsOf('token')} />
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
    ? `${next ? 'Next' : 'Last'} ${noun} ${formatWhen(nearest.at)}`
    : marks
      ? 'Nothing to show'
      : 'Unknown';
  const inSight = sorted.filter(
    ({ at }) => Date.parse(at) > Date.now() - DAY_MS && Date.parse(at) < Date.now() + AHEAD_MS,
  );
  const named = inSight.findLast(({ hasFailed }) => hasFailed) ?? nearest;
  return (
    <div class="lane">
      <b>
        {link ? <a href={link}>{title}</a> : title}
        <small>{summary}</small>
      </b>
      <div class="track" aria-hidden="true">
        {inSight.map((mark) => (
          <i
            class={mark.hasFailed ? 'moment bad' : 'moment'}
            style={placeOf(Date.parse(mark.at))}
            title={`${mark.text}, ${formatExact(mark.at)}`}
          >
            {mark.hasFailed && <Icon name="failed" />}
            {mark === named && <span>{mark.text}</span>}
          </i>
        ))}
      </div>
    </div>
  );
}

function placeOf(ms: number) {
  const fromNowMs = ms - Date.now();
  return { left: `${NOW + fromNowMs * (fromNowMs < 0 ? NOW / DAY_MS : (100 - NOW) / AHEAD_MS)}%` };
}
