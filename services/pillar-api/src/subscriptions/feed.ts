import type { Inbox, StoredMessage, StreamBoundsAndSize } from '@colonnade/bus';
import { LIMITS, SERVICE_EVENTS_STREAM, type Teams } from '@colonnade/contracts';
import type { JobRoundContext, NextRound } from '@colonnade/service-kit/jobs';
import { pause } from '@colonnade/service-kit/scheduling';
import type { DeliveryTelemetry } from '../delivery-telemetry.ts';
import { openBookmark } from './bookmark.ts';
import { type CollectionAncestryDeps, readCollectionAncestryLookup } from './collection-ancestry.ts';
import { type InboxUsage, trackInboxCapacity } from './inbox-capacity.ts';
import {
  addPageToBacklog,
  CLUSTER_SKEW_MS,
  getLastScannedSeq,
  isStreamLikelyReplaced,
  planRestart,
  subtractPageFromBacklog,
} from './position.ts';
import {
  estimatePageBytes,
  type ScannedPageSummary,
  type ScannedStream,
  type StreamScanner,
} from './scan.ts';
import { createSubjectMatcher, selectEvents } from './select.ts';
import { isSourceWanted } from './start.ts';
import { type PageBus, readStreamPage } from './stream-pages.ts';
import { SOURCE_STREAMS, type SourceStream, type Subscriber } from './subscriber.ts';
import { readTeamProposals, type TeamProposalStore } from './team-proposal-events.ts';
import { dropPredecessorEvents, type PredecessorStore } from './team-replay.ts';
import { getTeamRights } from './team-rights.ts';
import { readTaskHeirs, type TeamTaskStore } from './team-task-events.ts';
import { serializeWithTrace, traceEnqueue } from './trace.ts';

export type InboxFeedDeps = CollectionAncestryDeps & {
  bus: PageBus;
  store: PredecessorStore & TeamProposalStore & TeamTaskStore;
  teams: Teams;
  telemetry: DeliveryTelemetry;
  /** The maximum number of untried events in one inbox. */
  inboxEvents: number;
};

type Feed = {
  /**
   * Moves past a page that has nothing for this subscriber, without any I/O.
   * @returns whether the job must be woken
   */
  onScanned(source: SourceStream, summary: ScannedPageSummary | undefined): boolean;
  /** Runs one round of the job, which copies a page of each stream. */
  fill(): Promise<NextRound>;
  /** Stores the position, after the job has stopped. */
  store(): Promise<void>;
};

/** How often a feed tries again while it cannot move, unless its inbox has been full for a while and no events arrive. */
const RETRY_MS = 100;

/** Subscribers that see the whole of an event share its object, and so its payload. */
const payloadsByEvent = new WeakMap<object, string>();

/**
 * Copies events from Colonnade's streams into one inbox. While the inbox is full, its events are only counted and stay
 * in the streams. The position is stored after the events, so a crash can repeat events but never loses any.
 * @param round its signal must abort before the scan passes a change of the subscription
 */
export async function openInboxFeed(
  {
    bus,
    store,
    scan,
    telemetry,
    inboxEvents,
    teams,
  }: InboxFeedDeps & { scan: Pick<StreamScanner, 'getScanned'> },
  subscriber: Subscriber,
  { inbox, usage }: { inbox: Inbox; usage: InboxUsage },
  { signal, checkLease }: JobRoundContext,
): Promise<Feed> {
  const { service, id, wants, replayUntilMs = 0 } = subscriber;
  const bookmark = await openBookmark(inbox, subscriber, usage.incarnation);
  const { progress } = bookmark;
  const { position, backlog } = progress;
  const inboxCapacity = trackInboxCapacity(inbox, usage, inboxEvents);
  const matches = createSubjectMatcher(wants.events);
  const teamRights = getTeamRights(teams, subscriber);
  const isBehind = (source: SourceStream) =>
    position[source].seq < (scan.getScanned(source)?.bounds.lastSeq ?? 0);

  const select = async (source: SourceStream, page: readonly StoredMessage[]) => {
    const matching = page.filter(({ subject }) => matches(subject));
    const needsTree =
      (teamRights ?? wants.scope?.collections) !== undefined && source !== SERVICE_EVENTS_STREAM;
    const selected: ReturnType<typeof selectEvents> = [];
    for (const [isReplay, messages] of Map.groupBy(
      matching,
      ({ storedAtMs }) => storedAtMs < replayUntilMs,
    )) {
      const getBranch = needsTree
        ? await readCollectionAncestryLookup({ bus, store }, position[source].seq, { isReplay })
        : () => [];
      const proposals = teamRights && (await readTeamProposals(store, teamRights, messages));
      const heirs = teamRights && (await readTaskHeirs(store, messages));
      const events = selectEvents(wants, messages, getBranch, teamRights, proposals, heirs);
      selected.push(...(isReplay && teamRights ? await dropPredecessorEvents(store, events) : events));
    }
    return selected.map(({ message, event }) => ({
      id: `${source}.${message.seq}.${message.storedAtMs}`,
      payload: payloadsByEvent.getOrInsertComputed(event, () => serializeWithTrace(event, message)),
    }));
  };
  const enqueue = async (
    source: SourceStream,
    missed: number | null,
    events: { id: string; payload: string }[],
  ) => {
    if (missed === 0 && events.length === 0) return;
    signal.throwIfAborted();
    checkLease();
    const { atMs, seq } = position[source];
    if (missed !== 0) telemetry.gap(service, source, missed);
    const batch =
      missed === 0 ? events : [buildGapEvent(`${id}.${source}.${atMs}.${seq}`, source, missed), ...events];
    await traceEnqueue(service, events, () => inbox.put(batch));
    inboxCapacity.recordAdded(batch);
    telemetry.delivered(service, events.length);
  };
  const countAhead = async (source: SourceStream, { bounds, pages }: ScannedStream) => {
    const afterSeq = getLastScannedSeq(progress, source);
    const { page, untilSeq } = await pages.read({ afterSeq, endSeq: bounds.lastSeq, limit: LIMITS.pageRows });
    if (untilSeq === afterSeq) return false;
    const ranges = addPageToBacklog(backlog[source] ?? [], wants.events, page, { afterSeq, untilSeq });
    const seq = ranges.length > 0 ? position[source].seq : untilSeq;
    bookmark.move(source, { seq, atMs: bounds.createdMs, ranges });
    return true;
  };
  const copy = async (source: SourceStream, { bounds, pages }: ScannedStream, freeSlots: number) => {
    const { seq } = position[source];
    const [first, ...rest] = backlog[source] ?? [];
    const range = {
      afterSeq: seq,
      endSeq: first?.untilSeq ?? bounds.lastSeq,
      limit: Math.min(freeSlots, LIMITS.pageRows),
    };
    // No other feed needs the pages of a backlog.
    const { page, untilSeq } = await (first ? readStreamPage(bus, source, range) : pages.read(range));
    if (untilSeq === seq) return false;
    const { remainingRanges, missed } = first
      ? subtractPageFromBacklog([first, ...rest], page, untilSeq)
      : { remainingRanges: [], missed: untilSeq - seq - page.length };
    const events = await select(source, page);
    await enqueue(source, missed, events);
    const isRoutine = first === undefined && missed === 0 && events.length < freeSlots;
    bookmark.move(source, {
      seq: untilSeq,
      atMs: page.at(-1)?.storedAtMs ?? bounds.createdMs,
      ranges: remainingRanges,
      share: isRoutine ? toCapacityShare(estimatePageBytes(page), bounds) : undefined,
      hasDelivered: events.length > 0,
    });
    return true;
  };
  const restartIfReplaced = async (source: SourceStream) => {
    // The scan may be behind the position, and so may a newly elected leader, so ask twice more.
    if (!isStreamLikelyReplaced(await bus.readStreamBounds(source), progress, source)) return false;
    await pause(CLUSTER_SKEW_MS, signal);
    signal.throwIfAborted();
    const bounds = await bus.readStreamBounds(source);
    if (!isStreamLikelyReplaced(bounds, progress, source)) return false;
    if (isSourceWanted(wants, source)) await enqueue(source, null, []);
    bookmark.move(source, { ...planRestart(bounds, progress, source), atMs: bounds.createdMs });
    return true;
  };
  /** Returns whether the feed has moved. */
  const step = async (source: SourceStream): Promise<boolean> => {
    const scanned = scan.getScanned(source);
    if (scanned === undefined || signal.aborted) return false;
    const { lastSeq, createdMs } = scanned.bounds;
    if (isStreamLikelyReplaced(scanned.bounds, progress, source)) return await restartIfReplaced(source);
    if (!isBehind(source)) return false;
    if (!isSourceWanted(wants, source)) {
      bookmark.move(source, { seq: lastSeq, atMs: createdMs });
      return true;
    }
    const freeSlots = await inboxCapacity.countFree(
      Math.min(lastSeq - position[source].seq, LIMITS.pageRows),
    );
    // A lagging inbox must keep counting its events, or it would prevent other services' events from being removed.
    const hasCounted =
      (freeSlots === 0 || Boolean(backlog[source]?.length)) && (await countAhead(source, scanned));
    return freeSlots === 0 ? hasCounted : await copy(source, scanned, freeSlots);
  };
  /** Whether the feed or a stream has moved since the last round began. */
  let isActive = false;
  let isDozing = false;
  return {
    onScanned(source, summary) {
      const bounds = scan.getScanned(source)?.bounds;
      if (signal.aborted || bounds === undefined) return false;
      isActive = true;
      // The stream may have shrunk, which makes the unstored part a larger share of it.
      if (summary === undefined) bookmark.markDue();
      if (summary === undefined || isStreamLikelyReplaced(bounds, progress, source)) return true;
      // A feed with a backlog polls, unless it has dozed off or was waiting for the scan to reach it.
      if (backlog[source]?.length) return isDozing || position[source].seq >= summary.afterSeq;
      if (position[source].seq !== summary.afterSeq || summary.subjects.some(matches)) return true;
      bookmark.move(source, {
        seq: summary.untilSeq,
        atMs: summary.atMs,
        share: toCapacityShare(summary.bytes, bounds),
      });
      return bookmark.isFarAhead();
    },
    async fill() {
      const wasActive = isActive;
      isActive = false;
      isDozing = false;
      let hasMoved = false;
      for (const source of SOURCE_STREAMS) hasMoved = (await step(source)) || hasMoved;
      if (signal.aborted) return;
      const dueInMs = await bookmark.storeIfDue();
      if (!SOURCE_STREAMS.some(isBehind)) return { pauseMs: dueInMs };
      isActive ||= hasMoved;
      if (hasMoved) return 'more';
      isDozing = !wasActive && !isActive;
      return { pauseMs: Math.max(RETRY_MS, isDozing ? inboxCapacity.getRecheckInMs() : 0) };
    },
    async store() {
      bookmark.markDue();
      await bookmark.storeIfDue();
    },
  };
}

function toCapacityShare(bytes: number, { maxBytes }: StreamBoundsAndSize): number {
  return maxBytes > 0 ? bytes / maxBytes : 0;
}

/** @param missed the number of lost events of any type, or null if the whole stream was replaced */
function buildGapEvent(id: string, stream: SourceStream, missed: number | null) {
  const event = {
    specversion: '1.0',
    id,
    source: 'urn:colonnade:exchange',
    type: 'colonnade.subscription.gap.v1',
    time: new Date().toISOString(),
    datacontenttype: 'application/json',
    data: { stream, missed_at_most: missed },
  };
  return { id, payload: JSON.stringify(event) };
}
