// Decides from the members' `hello` replies whether the primary's log holds every committed write. Each condition is
// part of the argument in docs/decisions/mongodb-freshness.md.
import { type Document, Timestamp } from 'mongodb';

/** The end of the primary's log. No two writes share a position. */
export type LogPosition = { term: number; time: Timestamp };

type Agreement = {
  /** Changes with every election, reconfiguration and restart. */
  signature: string;
  position: LogPosition;
  committedTime: Timestamp;
};

/** With fewer electable members, hidden ones could outvote those that we ask. */
const MIN_ELECTABLE_MEMBERS = 3;

/** Returns the members that must answer, or none if their answers would prove nothing. */
export function listWitnesses({ hosts = [], passives = [], arbiters = [] }: Document): string[] {
  return hosts.length < MIN_ELECTABLE_MEMBERS || arbiters.length > 0 ? [] : [...hosts, ...passives].sort();
}

/**
 * Returns a check that asks the members once per call. Its result is a position that includes every write committed
 * before the call, `unproven` until the primary has committed a write since the members first agreed, or `doubtful`.
 */
export function createTermCheck(
  askMembers: () => Promise<Document[]>,
): () => Promise<LogPosition | 'unproven' | 'doubtful'> {
  let current: { signature: string; logEnd?: Timestamp } | undefined;
  return async () => {
    const before = current;
    const agreement = findAgreement(await askMembers());
    if (agreement === undefined) return 'doubtful';
    const { signature, position, committedTime } = agreement;
    if (current?.signature !== signature) current = { signature };
    // Only a round that began after the first agreement can tell which writes came later.
    if (current !== before) return 'unproven';
    current.logEnd ??= position.time;
    return committedTime.greaterThan(current.logEnd) ? position : 'unproven';
  };
}

function findAgreement(replies: readonly Document[]): Agreement | undefined {
  const primary = replies.find(({ isWritablePrimary }) => isWritablePrimary === true);
  const { opTime, majorityOpTime } = primary?.lastWrite ?? {};
  if (primary === undefined || !isOpTime(opTime) || !isOpTime(majorityOpTime)) return undefined;
  const view = formatView(primary);
  const isFollower = (reply: Document) => reply.secondary === true && formatView(reply) === view;
  if (!replies.every((reply) => reply === primary || isFollower(reply))) return undefined;
  // Go by the names that the members give, because two addresses could lead to one server.
  const names = replies.map(({ me }) => me).sort();
  if (names.join() !== listWitnesses(primary).join()) return undefined;
  const processIds = replies.map(({ topologyVersion }) => topologyVersion?.processId);
  if (processIds.includes(undefined)) return undefined;
  return {
    signature: [view, ...processIds.map(String).sort()].join(),
    position: { term: opTime.t, time: opTime.ts },
    committedTime: majorityOpTime.ts,
  };
}

/** The configuration that a member follows, and the term of the last write that it applied. */
function formatView({ setName, setVersion, hosts, passives, lastWrite }: Document): string {
  return JSON.stringify([setName, setVersion, hosts, passives, lastWrite?.opTime?.t]);
}

function isOpTime(value: Document | undefined): value is { t: number; ts: Timestamp } {
  return value?.t > 0 && value?.ts instanceof Timestamp;
}
