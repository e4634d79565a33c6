import { DAY_MS } from '@colonnade/contracts/time';
import { useState } from 'preact/hooks';
import { Button } from '../../components/controls.tsx';
import { Icon } from '../../components/icon.tsx';
import { formatDateTime, formatDay, formatTimeOfDay, HOUR_MS } from '../../lib/format.ts';
import { useShortcuts } from '../../lib/keyboard.ts';
import { route, setQuery } from '../../lib/router.ts';
import type { MinionPillarChange } from './rows.ts';
import { TIME_SPANS } from './use-minion.ts';

const SLIDER_STEPS = 720;

type MinionTimelineProps = {
  changes: readonly MinionPillarChange[];
  span: (typeof TIME_SPANS)[number];
  isPreview: boolean;
};

/** A minion's timeline, with a mark for each change and a slider to go back in time. */
export function MinionTimeline({ changes, span, isPreview }: MinionTimelineProps) {
  const { at } = route.value.query;
  const presentLabel = isPreview ? 'As it would be' : 'As it is now';
  const atMs = at === undefined ? Number.POSITIVE_INFINITY : Date.parse(at);
  /** The moment just before each change, newest first. */
  const stops = changes.map((change) => Date.parse(change.at) - 1);
  const previousStop = stops.find((stop) => stop < atMs);
  const goBack = () => previousStop !== undefined && showTime(previousStop);
  const goForward = () => showTime(stops.findLast((stop) => stop > atMs));
  useShortcuts(({ key }) => {
    if (key === '[') goBack();
    else if (key === ']') goForward();
  });
  return (
    <div class={at === undefined ? 'rail' : 'rail then'}>
      <select
        aria-label="Timeline range"
        value={span.id}
        onChange={({ currentTarget }) => setQuery({ span: currentTarget.value })}
      >
        {TIME_SPANS.toSorted((a, b) => a.ms - b.ms).map(({ id, label }) => (
          <option key={id} value={id}>
            {label}
          </option>
        ))}
      </select>
      <Button
        class="bare"
        label="Before the previous change"
        disabled={previousStop === undefined}
        onClick={goBack}
      >
        <Icon name="previous" />
      </Button>
      <Track stops={[...new Set(stops)]} spanMs={span.ms} atMs={atMs} />
      <Button class="bare" label="After the next change" disabled={at === undefined} onClick={goForward}>
        <Icon name="next" />
      </Button>
      <div class="told">
        <p role="status">
          {at === undefined ? presentLabel : `As it was ${formatDateTime(at)}`}
          {at !== undefined && <small>Tasks show their current state</small>}
        </p>
        {at !== undefined && <Button onClick={showTime}>Back to now</Button>}
      </div>
    </div>
  );
}

function Track({ stops, spanMs, atMs }: { stops: number[]; spanMs: number; atMs: number }) {
  const [draggedStep, setDraggedStep] = useState<number>();
  const startMs = Date.now() - spanMs;
  const toFraction = (ms: number) => Math.max(0, Math.min(1, (ms - startMs) / spanMs));
  const getPositionStyle = (ms: number) => ({ left: `${100 * toFraction(ms)}%` });
  const stepToTime = (step: number) => startMs + (spanMs * step) / SLIDER_STEPS;
  const format = spanMs > DAY_MS ? formatDay : formatTimeOfDay;
  return (
    <div class="track">
      {computeLabelTimes(startMs, spanMs).map((ms) => (
        <time key={ms} style={getPositionStyle(ms)}>
          {format(ms)}
        </time>
      ))}
      {stops.map((ms) => (
        <i key={ms} class="tick" style={getPositionStyle(ms)} />
      ))}
      {draggedStep !== undefined && (
        <b style={getPositionStyle(stepToTime(draggedStep))}>{format(stepToTime(draggedStep))}</b>
      )}
      <input
        type="range"
        aria-label="Time"
        aria-valuetext={Number.isFinite(atMs) ? formatDateTime(atMs) : 'now'}
        max={SLIDER_STEPS}
        value={draggedStep ?? Math.round(SLIDER_STEPS * toFraction(atMs))}
        onInput={({ currentTarget }) => setDraggedStep(currentTarget.valueAsNumber)}
        onChange={({ currentTarget: { valueAsNumber: step } }) => {
          setDraggedStep(undefined);
          showTime(step === SLIDER_STEPS ? undefined : stepToTime(step));
        }}
      />
    </div>
  );
}

/** Returns about six round times, in the browser's time zone, for labeling the timeline. */
function computeLabelTimes(startMs: number, spanMs: number): number[] {
  const unitMs = spanMs > DAY_MS ? DAY_MS : HOUR_MS / 6;
  const stepMs = Math.floor(spanMs / 6 / unitMs) * unitMs;
  const midnightMs = new Date(startMs).setHours(0, 0, 0, 0);
  const firstMs = midnightMs + Math.ceil((startMs - midnightMs) / stepMs) * stepMs;
  return Array.from({ length: Math.floor(spanMs / stepMs) }, (_, index) => firstMs + index * stepMs);
}

function showTime(ms?: number): void {
  setQuery({ at: ms === undefined ? undefined : new Date(ms).toISOString() });
}
