import { type Finding, HEALTH_CHECKS, type Member, type Vitals } from '@colonnade/contracts';

type Observer = Pick<Vitals, 'host' | 'members'>;

const REMOVE_FROM_SENTINELS = 'If you removed it permanently, run "SENTINEL RESET *" on each Sentinel.';
const ADVICE: Readonly<Record<string, string>> = {
  MongoDB: 'Without a majority of the members, writes and merges stop.',
  Redis: `If the primary fails and no replica can take over, Salt gets no pillars. ${REMOVE_FROM_SENTINELS}`,
  Sentinel: 'Without a majority of the Sentinels, a failed Redis is not replaced.',
};

/** Lists each member once. It has a fault if any process sees one. */
export function listMembers(vitals: readonly Observer[]): Member[] {
  const all = vitals.flatMap(({ members = [] }) => members);
  return Array.from(
    Map.groupBy(all, ({ kind, address }) => `${kind} ${address}`).values(),
    (views) => views.find(({ fault }) => fault !== null) ?? (views[0] as Member),
  ).sort((a, b) => a.kind.localeCompare(b.kind) || a.address.localeCompare(b.address));
}

/** Reports each member of MongoDB, Redis or Sentinel that does not work. A lone server has the `service` check. */
export function judgeMembers(vitals: readonly Observer[]): Finding[] {
  const members = listMembers(vitals);
  return members.flatMap(({ kind, address, fault }): Finding[] => {
    const peers = members.filter((one) => one.kind === kind);
    if (fault === null || (kind === 'MongoDB' && peers.length === 1)) return [];
    const working = peers.filter((one) => one.fault === null).length;
    // Redis needs no majority, and its list can include replicas that were removed long ago.
    const tooFew = kind === 'Redis' ? 0 : peers.length * HEALTH_CHECKS.member.limits.workingShare;
    const hostsThat = (seeIt: boolean) => {
      const isIt = (one: Member) =>
        one.kind === kind && one.address === address && (one.fault === null) === seeIt;
      return [...new Set(vitals.filter((one) => one.members?.some(isIt)).map(({ host }) => host))]
        .sort()
        .join(', ');
    };
    const remedy =
      hostsThat(true) === ''
        ? 'Check its log and its disk, then start it, or restart it if it is frozen.'
        : `It works from ${hostsThat(true)} but not from ${hostsThat(false)}, so check the network between those hosts.`;
    const problem = {
      urgency: working > tooFew ? 'soon' : 'now',
      title: `The ${kind} member ${address} ${fault}`,
      detail: [`Working members: ${working} of ${peers.length}.`, remedy, ADVICE[kind]]
        .filter(Boolean)
        .join(' '),
    } as const;
    return [{ check: 'member', about: `${kind} ${address}`, problem }];
  });
}
