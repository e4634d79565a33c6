import type { Bus } from '@colonnade/bus';
import {
  type AccessEntry,
  type CallContext,
  ColonnadeError,
  createBranchLookup,
  formatQuantity,
  type GroupRole,
  may,
  minionTarget,
  type PillarAccess,
  type Place,
  SERVICES_MASTER,
  type SignInSettings,
  type Teams,
  type Vitals,
} from '@colonnade/contracts';
import type {
  CollectionRecord,
  MasterRecord,
  MinionRecord,
  PillarRecord,
  RepositoryRecord,
} from '@colonnade/estate-store';
import { yieldIfBusy } from '@colonnade/service-kit/scheduling';
import { computeRights } from '../auth/authenticate.ts';
import type { ReferenceCache } from '../effects/reference-cache.ts';
import type { Estate } from '../estate/estate.ts';
import { buildParentMap } from '../git/ownership.ts';
import { listTrusts } from '../git/repository-permissions.ts';
import type { KmsClient } from '../kms/kms.ts';
import { formatMinionKey } from '../minions/reach.ts';
import { findAcceptedHolders } from './accepted-pillars.ts';
import { addEntry, createAccessList } from './access-list.ts';
import { holdsSecret, readCarriers } from './carriers.ts';
import { listRoleHolders, listSingleRoles, type RoleHolder } from './holders.ts';
import { createHostSearch, type HostAccess, type HostSearch } from './hosts.ts';
import { canRepositoryRoute, createRouteFinder, type RoleJudgeDeps } from './roles.ts';
import { describeKeyCreators, findServiceAccess, type ServiceAccess } from './services.ts';
import { createMinionTeamLookup, describeOtherTeams } from './team-hosts.ts';
import {
  describeMergerRisks,
  describeMissingCollections,
  describePillarLimits,
  describeRegistrationRisk,
  GENERATIONS_WARNING,
  isTrusting,
} from './warnings.ts';

type Deps = {
  store: Estate['store'];
  bus: Pick<Bus, 'collectVitals' | 'request'>;
  kms: Pick<KmsClient, 'findReadingKeys'>;
  call: CallContext;
  references: ReferenceCache;
  signInSettings: SignInSettings | undefined;
  bearerRoles: readonly GroupRole[];
};

/** An auditor sees everything. A team sees the hosts and pillars that it may read. */
type Viewer = { isAuditor: boolean; canRead(place: Place): boolean };

type Question = RoleJudgeDeps & { viewer: Viewer; teams: Teams };

/** `acceptedReason` is set if only the minion's last accepted pillar has it. */
type Receiver = HostAccess & { minion: MinionRecord; acceptedReason?: string };

/** Lists everyone who can obtain a pillar. Nothing is decrypted. Where it can't tell, it lists too many. */
export async function findPillarAccess(
  deps: Deps,
  { pillar, place }: { pillar: PillarRecord; place: Place },
  viewer: Viewer,
): Promise<PillarAccess> {
  const { store, signInSettings } = deps;
  const [mergers, collections, masters, tokens, carriers] = await Promise.all([
    fetchMergerVitals(deps.bus),
    store.listCollections(),
    store.listMasters(),
    store.listTokens(),
    readCarriers(deps, pillar),
  ]);
  const hosts = createHostSearch(store, { collections, masters }, pillar, carriers, isTrusting(mergers));
  const { receivers, isComplete } = await listReceivers(deps, masters, pillar, hosts);
  const getBranch = createBranchLookup(buildParentMap(collections));
  const question = { pillar, place, getBranch, hosts, viewer, teams: signInSettings?.teams ?? {} };
  const holders = listRoleHolders(signInSettings, deps.bearerRoles, tokens);
  const access: PillarAccess = {
    readers: createAccessList(),
    minions: createAccessList(),
    masters: createAccessList(),
    services: createAccessList(),
    editors: createAccessList(),
    by_grains: createAccessList(),
    warnings: [
      ...describePillarLimits(pillar),
      ...describeMergerRisks(mergers),
      ...(isComplete ? [] : [GENERATIONS_WARNING]),
      ...describeRegistrationRisk(hosts.openToNewMinions, viewer.isAuditor),
      ...describeMissingCollections(
        viewer.isAuditor ? holders : [],
        collections.map(({ id }) => id),
      ),
    ],
  };
  await addHosts(access, question, receivers);
  addServices(
    access,
    question,
    await findServiceAccess(deps, { collections, teams: question.teams }, carriers),
  );
  await addRepositories(access, question, store, collections);
  addHolders(access, question, store, holders);
  return access;
}

/**
 * Waits for every merger, because a survey that ends early may miss a new one that trusts any minion. The lists are
 * still worth having without NATS, and say that the mergers' settings are unknown.
 */
async function fetchMergerVitals(bus: Deps['bus']): Promise<Vitals[]> {
  try {
    return (await bus.collectVitals()).filter(({ service }) => service === 'pillar-merger');
  } catch (error) {
    if (error instanceof ColonnadeError) return [];
    throw error;
  }
}

async function listReceivers(
  deps: Deps,
  masters: readonly MasterRecord[],
  pillar: PillarRecord,
  hosts: HostSearch,
): Promise<{ receivers: Receiver[]; isComplete: boolean }> {
  const byKey = new Map<string, Receiver>();
  const listed = new Set<string>();
  for await (const receiver of hosts.scan()) {
    const key = formatMinionKey(receiver.minion);
    byKey.set(key, receiver);
    if (receiver.byRule === undefined) listed.add(key);
  }
  const { holders, isComplete } = await findAcceptedHolders(deps, masters, pillar, listed);
  for (const { minion, isCertain } of holders) {
    const key = formatMinionKey(minion);
    const acceptedReason = isCertain
      ? 'still gets its last accepted pillar, which has this value or an earlier one'
      : 'still gets its last accepted pillar, which may have it';
    byKey.set(key, { minion, deliveries: byKey.get(key)?.deliveries ?? [], acceptedReason });
  }
  return { receivers: [...byKey.values()], isComplete };
}

async function addHosts(
  access: PillarAccess,
  question: Question,
  receivers: readonly Receiver[],
): Promise<void> {
  const { pillar, viewer, teams } = question;
  const findMinionTeam = createMinionTeamLookup(teams);
  const hostCounts = new Map<string, number>();
  const masters = new Map<string, { count: number; isVisible: boolean; hasLookups: boolean }>();
  for (const { minion, acceptedReason, ...host } of receivers) {
    await yieldIfBusy();
    const isVisible = viewer.canRead(minionTarget(minion.id, minion.master));
    const team = findMinionTeam(minion.master, minion.id);
    if (team !== undefined && host.byRule === undefined)
      hostCounts.set(team, (hostCounts.get(team) ?? 0) + 1);
    addEntry(host.byRule === undefined ? access.minions : access.by_grains, isVisible, () => ({
      kind: 'minion',
      name: formatMinionKey(minion),
      team,
      reason: acceptedReason ?? describeHostAccess(host, question),
    }));
    const master = masters.get(minion.master) ?? { count: 0, isVisible: false, hasLookups: false };
    masters.set(minion.master, master);
    if (host.byRule === undefined) master.count += 1;
    master.isVisible ||= isVisible;
    master.hasLookups ||= host.deliveries.some(({ way }) => way === 'lookup');
  }
  if (holdsSecret(pillar))
    access.warnings.push(...describeOtherTeams(hostCounts, question, viewer.isAuditor));
  for (const [name, { count, isVisible, hasLookups }] of masters) {
    const reason = `requests it for ${formatQuantity(count, 'minion')}`;
    if (count > 0) addEntry(access.masters, isVisible, () => ({ kind: 'master', name, reason }));
    if (hasLookups)
      addEntry(access.editors, isVisible, () => ({
        kind: 'pillar_tree',
        name,
        reason: "whoever edits this master's tree can look it up, whichever team owns it",
      }));
  }
}

function addServices(
  { services }: PillarAccess,
  question: Question,
  receivers: readonly ServiceAccess[],
): void {
  const findTeam = createMinionTeamLookup(question.teams);
  for (const receiver of receivers)
    addEntry(services, question.viewer.canRead({ service: receiver.id }), () => ({
      kind: 'service',
      name: receiver.id,
      team: findTeam(SERVICES_MASTER, receiver.id),
      key_creators: receiver.keyCreators,
      reason: `${describeHostAccess(receiver, question)}; ${describeKeyCreators(receiver)}`,
    }));
}

function describeHostAccess({ deliveries, byRule }: HostAccess, { pillar, viewer }: Question): string {
  if (byRule !== undefined)
    return viewer.canRead({ tgtType: 'collection', tgtId: byRule })
      ? `could match the rule of ${byRule}`
      : "could match the rule of another team's collection";
  const reasons = deliveries.map(({ way, through }) => {
    const verb = way === 'lookup' ? 'can look up' : 'can request';
    if (!viewer.canRead(through) && through.pid !== pillar.pid)
      return `${verb} another team's pillar that refers to it`;
    const scope = through.tgtType === 'root' ? through.pillarenv : `${through.tgtType} ${through.tgtId}`;
    if (through.pid !== pillar.pid) return `${verb} ${through.name} in ${scope}, which refers to it`;
    return `${way === 'lookup' ? 'can look it up in' : 'can request it from'} ${scope}`;
  });
  return reasons.join('; ');
}

async function addRepositories(
  { editors }: PillarAccess,
  question: Question,
  store: Deps['store'],
  collections: readonly CollectionRecord[],
): Promise<void> {
  const findRoute = createRouteFinder(question);
  const canRoute = (repository: RepositoryRecord, canRefer: boolean) => {
    const team = repository.team?.name;
    if (team === undefined) return canRefer || canRepositoryRoute(repository, collections, question);
    // A team's repository lends its jobs the team's roles.
    const roles = canRefer ? (['editor', 'secret-reader'] as const) : (['editor'] as const);
    const granted = { roles: [], scopedRoles: [], teamRoles: roles.map((role) => ({ role, team })) };
    return findRoute(computeRights(granted, store, question.teams).access) !== undefined;
  };
  for (const repository of await store.listRepositories())
    for (const { ci, may: action, allow } of listTrusts(repository)) {
      if (action !== 'apply') continue;
      const canRefer = allow.includes('secret-refs');
      if (!canRoute(repository, canRefer)) continue;
      const name = question.viewer.isAuditor ? `the repository ${repository.id}` : 'a repository';
      const reason = `applies ${name}${canRefer ? ', and may write secret references' : ''}`;
      addEntry(editors, true, () => ({ kind: 'ci_rule', name: ci, reason }));
    }
}

function addHolders(
  { readers, editors }: PillarAccess,
  question: Question,
  store: Deps['store'],
  holders: readonly RoleHolder[],
): void {
  const { pillar, place, getBranch, hosts, viewer, teams } = question;
  const isSecret = holdsSecret(pillar);
  const findRoute = createRouteFinder(question);
  for (const { kind, name, token_id, granted, isBearer, inventoriesOf } of holders) {
    const toEntry = (reasons: readonly string[]): AccessEntry => ({
      kind,
      name,
      token_id: viewer.isAuditor ? token_id : undefined,
      reason: [...new Set(reasons)].join('; '),
    });
    const reads: string[] = [];
    const routes: string[] = [];
    for (const role of listSingleRoles(granted)) {
      const { access: rights } = computeRights(role.granted, store, teams);
      const isAllowed = may(rights, isSecret ? 'secret:reveal' : 'estate:read', place, getBranch);
      const canOnlyPlace = isAllowed && isSecret && isBearer;
      if (isAllowed && !canOnlyPlace) reads.push(role.label);
      const route = findRoute(rights) ?? (canOnlyPlace ? 'can unhide it or refer to it' : undefined);
      if (route !== undefined) routes.push(`${role.label}: ${route}`);
    }
    if (inventoriesOf !== undefined && hosts.openToInventories.has(inventoriesOf))
      routes.push("can send its master's inventories, which may match a rule");
    if (reads.length > 0) addEntry(readers, true, () => toEntry(reads));
    if (routes.length > 0) addEntry(editors, true, () => toEntry(routes));
  }
}
