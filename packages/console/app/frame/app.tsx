import { toCondensedReport } from '@colonnade/api-client/condensed-health';
import type { HealthReport } from '@colonnade/contracts';
import type { ComponentChildren } from 'preact';
import { useEffect, useErrorBoundary, useRef } from 'preact/hooks';
import { disconnectedSince } from '../api/change-stream.ts';
import { callApi, canReadEstate, user } from '../api/client.ts';
import { type LoadState, useLoad } from '../api/load.ts';
import { useCollectionTreeForPermissions } from '../api/permissions.ts';
import { readWaitingProposals } from '../api/proposals.ts';
import { Button } from '../components/controls.tsx';
import { AccessDenied, EmptyState } from '../components/states.tsx';
import { Toast } from '../components/toast.tsx';
import { EditorHost } from '../editor/host.tsx';
import { focusOn, useShortcuts } from '../lib/keyboard.ts';
import { linkTo, navigate, route } from '../lib/router.ts';
import { ActivityScreen } from '../screens/activity/activity.tsx';
import { CollectionsScreen } from '../screens/collections/collections.tsx';
import { GuardedMinionScreen } from '../screens/minion/guard.tsx';
import { Minions } from '../screens/minions/minions.tsx';
import { OverviewScreen } from '../screens/overview/overview.tsx';
import { PillarScreen } from '../screens/pillar/pillar.tsx';
import { ProposalScreen } from '../screens/proposals/proposal.tsx';
import { ProposalsScreen } from '../screens/proposals/proposals.tsx';
import { SystemScreen } from '../screens/system/system.tsx';
import { isSystemView } from '../screens/system/views.ts';
import { TokensScreen } from '../screens/tokens/tokens.tsx';
import { hasOtherUsersDrafts, OtherUsersDraftsQuestion } from './leaving.tsx';
import { Notices } from './notices.tsx';
import { findRoute } from './routes.ts';
import { canOpenView, getScreenShortcuts } from './screens.ts';
import { SignIn } from './sign-in.tsx';
import { TopBar } from './top-bar.tsx';
import { WritePromptDialog } from './write-dialog.tsx';

const HEALTH_POLL_MS = 3000;
const SYSTEM_POLL_MS = 5000;
const BADGE_POLL_MS = 60_000;

export function App() {
  if (user.value === undefined) return <SignIn />;
  return hasOtherUsersDrafts() ? <OtherUsersDraftsQuestion /> : <Console />;
}

function Console() {
  const { path } = route.value;
  const [screen = 'overview'] = path;
  const view = findSystemView(path);
  const pollIntervalMs =
    view === 'health'
      ? HEALTH_POLL_MS
      : view === undefined || view === 'tasks'
        ? BADGE_POLL_MS
        : SYSTEM_POLL_MS;
  const health = useLoad(
    (signal) => (canReadEstate() ? callApi('GET /health', { signal }) : undefined),
    // A lost connection puts the last report in doubt.
    [pollIntervalMs, disconnectedSince.value],
    pollIntervalMs,
  );
  const waitingProposals = useLoad(readWaitingProposals, [], BADGE_POLL_MS);
  useCollectionTreeForPermissions();
  useScreenShortcuts();
  useEffect(() => {
    document.title = `${screen === 'pillars' ? 'pillar' : (path.at(-1) ?? screen)} · Colonnade`;
  }, [path]);
  return (
    <>
      <TopBar
        screen={view === undefined ? screen : canReadEstate() ? 'system' : view}
        counts={{
          system: health.data && toCondensedReport(health.data).problems.length,
          proposals: waitingProposals.data?.length,
        }}
      />
      <main tabIndex={-1}>
        <Screen key={view === undefined ? screen : 'system'} path={path} health={health} />
      </main>
      <Notices />
      <EditorHost />
      <WritePromptDialog />
      <Toast />
    </>
  );
}

/** Returns the view of the System screen that a path names. Health has an address of its own. */
function findSystemView([screen, view = 'diagram']: readonly string[]) {
  if (screen === 'health') return screen;
  return screen === 'system' && isSystemView(view) ? view : undefined;
}

function Screen({ path, health }: { path: string[]; health: LoadState<HealthReport> }): ComponentChildren {
  const [, first = '', second = ''] = path;
  const [error, reset] = useErrorBoundary(reportError);
  if (error) {
    return (
      <EmptyState kind="error" title="The console could not display this screen">
        <p>{String(error)}</p>
        <Button onClick={reset}>Try again</Button>
      </EmptyState>
    );
  }
  const view = findSystemView(path);
  if (view && !canOpenView(view)) return <AccessDenied subject="the state of the installation" />;

  switch (findRoute(path)) {
    case 'overview':
      return <OverviewScreen health={health} />;
    case 'minions':
      return <Minions />;
    case 'minions/*/*':
      return <GuardedMinionScreen key={linkTo(path)} master={first} id={second} />;
    case 'pillars/*':
      return <PillarScreen key={first} pid={first} />;
    case 'collections':
    case 'collections/*':
      return <CollectionsScreen id={path[1]} />;
    case 'proposals':
      return <ProposalsScreen />;
    case 'proposals/*':
      return <ProposalScreen key={first} id={first} />;
    case 'tokens':
      return <TokensScreen />;
    case 'activity':
      return <ActivityScreen />;
    default:
      if (view) return <SystemScreen view={view} item={path[2]} health={health} />;
      return (
        <EmptyState title="There is no such screen">
          <a href={linkTo(['overview'])}>Go to the overview</a>
        </EmptyState>
      );
  }
}

function useScreenShortcuts(): void {
  const lastKey = useRef('');
  useShortcuts((event) => {
    const { key, target } = event;
    const link = lastKey.current === 'g' ? getScreenShortcuts().get(key) : undefined;
    lastKey.current = key;
    if (link !== undefined) navigate(link);
    if (key === '/') {
      event.preventDefault();
      // The last one that exists keeps the focus.
      ['main [type=search]', 'main [type=search]:not(.secondary)'].forEach(focusOn);
    }
    const isIdle = (target as Element).matches('body, main');
    if (!event.defaultPrevented && (/^[jk]$/u.test(key) || (isIdle && /^Arrow(Up|Down)$/u.test(key))))
      focusOn('.list.primary');
  });
}
