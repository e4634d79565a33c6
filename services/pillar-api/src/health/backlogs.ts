import type { Bus } from '@colonnade/bus';
import { type Backlog, dateBacklogs } from '@colonnade/bus/judge-flows';
import { AUDIT_STREAM } from '@colonnade/contracts';

type Survey = Pick<Awaited<ReturnType<Bus['survey']>>, 'streams' | 'consumers'>;

/**
 * Dates each reader's backlog by its oldest message. pillar-api may not read audit records, so it dates those by the
 * ends of their stream.
 * @throws ColonnadeError `bus_unavailable`, `unavailable`
 */
export function readBacklogs(
  bus: Pick<Bus, 'readStream'>,
  { streams, consumers }: Survey,
): Promise<Backlog[]> {
  const exact = dateBacklogs(streams, consumers).map(async (backlog): Promise<Backlog> => {
    const stream = streams.find(({ name }) => name === backlog.stream);
    const reader = consumers.find((one) => one.stream === backlog.stream && one.name === backlog.name);
    if (stream === undefined || reader === undefined || stream.name === AUDIT_STREAM) return backlog;
    const [oldest] = await bus.readStream(stream.name, { from: { afterSeq: reader.handledSeq }, limit: 1 });
    return oldest === undefined ? backlog : { ...backlog, ageMs: stream.seenAtMs - oldest.storedAtMs };
  });
  return Promise.all(exact);
}
