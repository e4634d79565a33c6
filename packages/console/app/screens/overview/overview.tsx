import { toCondensedReport } from '@colonnade/api-client/condensed-health';
import type { HealthReport, ProposalView } from '@colonnade/contracts';
import { pluralize } from '@colonnade/contracts/plural';
import { DAY_MS } from '@colonnade/contracts/time';
import { callApi, canReadEstate, isApiErrorWithStatus } from '../../api/client.ts';
import { type LoadState, PAGE_SIZE, readPages, useLoad } from '../../api/load.ts';
import {
  hasGlobalPermission,
  hasMinionPermission,
  isTeamMember,
  listRoleCollections,
  listTeamMinionPatterns,
  listTeams,
} from '../../api/permissions.ts';
import { readProposalsWithUserAction } from '../../api/proposals.ts';
import { CollectionLinks, Time } from '../../components/controls.tsx';
import { formatCount, formatDate, formatDateTime } from '../../lib/format.ts';
import { linkTo } from '../../lib/router.ts';
import { readActivityEntries } from '../activity/entries.ts';
import type { ActivityEntry } from '../activity/entry.ts';
import { EntryLine } from '../activity/entry-line.tsx';
import { listFindings } from '../health/findings.ts';
import { SaltAnswerLine } from '../health/salt-answer.tsx';
import { MAX_CARD_ROWS, OverviewListCard } from './card.tsx';
import { RegisterFirstMasterPrompt } from './first-step.tsx';
import { TeamMinionsCard } from './team-minions.tsx';

const LOOKAHEAD_DAYS = 30;

type PendingAction = { text: string; link: string; note: string };

/** The first screen: items waiting for the user, current problems, upcoming expirations and recent changes. */
export function OverviewScreen({ health }: { health: LoadState<HealthReport> }) {
  const actions = useLoad(readPendingActions, []);
  const changes = useLoad(readChanges, []);
  const problems = canReadEstate()
    ? {
        ...health,
        data: health.data && listFindings(toCondensedReport(health.data)).filter(({ problem }) => problem),
      }
    : undefined;
  const expirations = useExpirations(health);
  const otherCount = actions.data?.otherProposals.length ?? 0;
  const teams = listTeams().map(({ name }) => name);
  const isTeamView = isTeamMember() && !canReadEstate();
  const roleCollections = listRoleCollections();
  return (
    <div class="page flowing">
      <div class="title">
        <h1>Overview</h1>
        <p class="facts">
          <span>{formatDate(Date.now())}</span>
          {teams.length > 0 && (
            <span>
              Your {pluralize(teams.length, 'team')}: {teams.join(', ')}
            </span>
          )}
          {roleCollections.length > 0 && (
            <span>
              Your {pluralize(roleCollections.length, 'collection')}:{' '}
              <CollectionLinks ids={roleCollections} />
            </span>
          )}
        </p>
      </div>
      <SaltAnswerLine salt={health.data?.salt} />
      <RegisterFirstMasterPrompt report={health.data} />
      <div class="sheets">
        {listTeamMinionPatterns('estate:read').length > 0 && <TeamMinionsCard />}
        <OverviewListCard
          title="Waiting for you"
          link={linkTo(['proposals'])}
          loaded={{ ...actions, data: actions.data?.userActions }}
          empty={isTeamView ? 'Nothing is waiting for you.' : describeNoActions(otherCount)}
        >
          {({ text, link, note }) => (
            <li key={link}>
              <a href={link}>{text}</a> <small>{note}</small>
            </li>
          )}
        </OverviewListCard>
        {isTeamView ? (
          <OverviewListCard
            title="Waiting for others"
            link={linkTo(['proposals'])}
            loaded={{ ...actions, data: actions.data?.otherProposals }}
            empty="None of your team’s proposals is waiting for someone else."
          >
            {({ id, reason, author }) => (
              <li key={id}>
                <a href={linkTo(['proposals', id])}>{reason}</a> <small>{author}</small>
              </li>
            )}
          </OverviewListCard>
        ) : (
          <>
            <OverviewListCard
              title="Health"
              link={linkTo(['health'])}
              loaded={problems}
              empty={describeNoProblems(health.data)}
            >
              {({ text, problem, remedy }) => (
                <li>
                  <a href={remedy?.link ?? linkTo(['health'])}>{text}</a>{' '}
                  <small class="urgent">{problem?.urgency}</small>
                </li>
              )}
            </OverviewListCard>
            <OverviewListCard
              title="Expires"
              link={linkTo(['health'])}
              loaded={expirations}
              empty={
                hasGlobalPermission('token:read')
                  ? `No certificates or tokens expire in the next ${LOOKAHEAD_DAYS} days.`
                  : `No certificates expire in the next ${LOOKAHEAD_DAYS} days. Your role does not cover other users' tokens.`
              }
            >
              {({ text, at }) => (
                <li>
                  <span>{text}</span> <Time at={at} format={formatDateTime} />
                </li>
              )}
            </OverviewListCard>
          </>
        )}
      </div>
      <div class="sheets changed">
        <OverviewListCard
          title="Changed in the last day"
          link={linkTo(['activity'])}
          loaded={changes}
          empty="Nothing that you can see has changed."
        >
          {(entry) => <EntryLine key={entry.id} entry={entry} hasValues />}
        </OverviewListCard>
      </div>
    </div>
  );
}

/** The absence of problems proves little until a minion has been served. */
function describeNoProblems(report: HealthReport | undefined): string {
  const warnings = report?.warnings ? `, with ${formatCount(report.warnings.length, 'warning')}` : '';
  if (report?.minions?.last_served_at)
    return `${report.salt?.gets_pillars === 'yes' ? 'Everything is working' : 'No problem is known'}${warnings}.`;
  return 'No minion has received a pillar yet. Once a Salt master is connected, refresh a minion’s pillar.';
}

function describeNoActions(otherCount: number): string {
  if (!canReadEstate())
    return 'None of your own proposals is waiting for you. To see or approve other people’s, you need a role that can read the whole estate.';
  return `Nothing is waiting for you.${otherCount > 0 ? ` Other people have ${formatCount(otherCount, 'proposal')} to act on.` : ''}`;
}

async function readPendingActions(
  signal: AbortSignal,
): Promise<{ userActions: PendingAction[]; otherProposals: ProposalView[] }> {
  const [proposals, pending] = await Promise.all([
    readProposalsWithUserAction(signal),
    readPendingMinionActions(signal),
  ]);
  const actions = proposals
    .filter(({ action }) => action !== undefined)
    .map(({ proposal, action }) => ({
      text: `${action}: ${proposal.reason}`,
      link: linkTo(['proposals', proposal.id]),
      note: proposal.author,
    }));
  const otherProposals = proposals
    .filter(({ action }) => action === undefined)
    .map(({ proposal }) => proposal);
  return { userActions: [...pending, ...actions], otherProposals };
}

async function readPendingMinionActions(signal: AbortSignal): Promise<PendingAction[]> {
  if (!hasGlobalPermission('minion:write') && listTeamMinionPatterns('minion:write').length === 0) return [];
  const { items, next_cursor } = await callApi('GET /inventories', { query: { state: 'pending' }, signal });
  const { length } = items.filter(({ master, minion_id: id }) =>
    hasMinionPermission('minion:write', { master, id }),
  );
  if (length === 0) return [];
  const text = `Accept or refuse ${next_cursor ? 'more than ' : ''}${formatCount(length, 'pending minion')}`;
  return [{ text, link: linkTo(['minions'], { show: 'pending' }), note: '' }];
}

async function readChanges(signal: AbortSignal): Promise<ActivityEntry[]> {
  const since = new Date(Date.now() - DAY_MS).toISOString();
  // A page of the audit log can be empty if its search ran out of time among routine records.
  const read = (show: string) =>
    readPages(async (cursor) => {
      const page = await readActivityEntries({ show, since }, cursor, signal);
      return { ...page, items: page.items.filter(({ outcome }) => outcome?.result !== 'proposed') };
    }, MAX_CARD_ROWS + 1);
  if (!hasGlobalPermission('audit:read')) return await read('pillars');
  // Only an audit log in a JSON file can be searched.
  return await read('change').catch((error) =>
    isApiErrorWithStatus(error, 409) ? read('pillars') : Promise.reject(error),
  );
}

/** The health report leaves out short-lived tokens and the names of users, so this prefers the list of tokens. */
function useExpirations(health: LoadState<HealthReport>) {
  const { data: tokens } = useLoad(
    (signal) =>
      hasGlobalPermission('token:read')
        ? readPages((cursor) => callApi('GET /tokens', { query: { cursor, limit: PAGE_SIZE }, signal }))
        : undefined,
    [],
  );
  const listedIds = new Set(tokens?.map(({ id }) => id));
  const tokenEnds = (tokens ?? []).flatMap(({ sub, identity, expires_at: at }) =>
    at && !identity && Date.parse(at) > Date.now() ? [{ at, text: `The token for ${sub}` }] : [],
  );
  const data = health.data?.ends
    .filter(({ kind, name }) => kind !== 'token' || !listedIds.has(name))
    .map(({ kind, name, at }) => ({ at, text: `The ${kind} ${name}` }))
    .concat(tokenEnds)
    .filter(({ at }) => Date.parse(at) < Date.now() + LOOKAHEAD_DAYS * DAY_MS)
    .sort((a, b) => Date.parse(a.at) - Date.parse(b.at));
  return canReadEstate() ? { ...health, data } : undefined;
}
