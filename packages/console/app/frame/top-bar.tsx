import { disconnectedSince, isConnected } from '../api/change-stream.ts';
import { user } from '../api/client.ts';
import { slowRequestCount, unansweredSince } from '../api/connection.ts';
import { delayedLoadCount, hasOfferedUpdates, outdatedSince } from '../api/follow.ts';
import { Button } from '../components/controls.tsx';
import { Icon } from '../components/icon.tsx';
import { describeCurrentUserRoles } from '../components/states.tsx';
import { DraftsMenu } from '../editor/drafts-menu.tsx';
import { formatTimeOfDay } from '../lib/format.ts';
import { focusOn } from '../lib/keyboard.ts';
import { linkTo } from '../lib/router.ts';
import { SignOutButton } from './leaving.tsx';
import { getScreenShortcuts, listAvailableScreens } from './screens.ts';
import { Search } from './search.tsx';

const SHORTCUTS = {
  Search: ['Ctrl K'],
  Filter: ['/'],
  'Next, previous row': ['j', 'k'],
  'Back, forward in time': ['[', ']'],
};

/** `counts` holds the number to show on a screen's tab, by the screen's ID. */
export function TopBar({ screen, counts }: { screen: string; counts: Record<string, number | undefined> }) {
  return (
    <header class="top">
      <Button class="skip" onClick={() => focusOn('main')}>
        Skip to content
      </Button>
      <a class="brand" href={linkTo(['overview'])}>
        <span class="mark" />
        Colonnade
      </a>
      <nav id="nav" aria-label="Screens">
        {listAvailableScreens().map(({ id, title, icon, link }) => (
          <a key={id} href={link} aria-current={id === screen ? 'page' : undefined}>
            <Icon name={icon} />
            {title} {Boolean(counts[id]) && <em class={id}>{counts[id]}</em>}
          </a>
        ))}
      </nav>
      <LiveStatus />
      <DraftsMenu />
      <Search />
      <Account />
    </header>
  );
}

function LiveStatus() {
  const fault = describeWhyNotLive();
  return (
    <p class={fault === undefined ? 'live' : 'live cut'} role="status">
      <i />
      {fault ?? 'Live'}
    </p>
  );
}

function describeWhyNotLive(): string | undefined {
  const since = disconnectedSince.value ?? unansweredSince.value ?? outdatedSince.value;
  if (since !== undefined) return `Not live since ${formatTimeOfDay(since)}`;
  if (!isConnected.value) return 'Connecting…';
  if (slowRequestCount.value > 0) return 'Waiting…';
  if (hasOfferedUpdates.value) return 'Paused';
  return delayedLoadCount.value > 0 ? 'Delayed' : undefined;
}

function Account() {
  const name = user.value?.sub ?? '';
  return (
    <>
      <button type="button" class="avatar" popovertarget="account" aria-label={`Account of ${name}`}>
        {[...name][0]}
      </button>
      <div id="account" popover="auto">
        <p>
          <b>{name}</b>
          <br />
          <span class="faint">{describeCurrentUserRoles()}.</span>
        </p>
        <ul>
          {Object.entries({ ...SHORTCUTS, 'Screens: g, then': [...getScreenShortcuts().keys()] }).map(
            ([label, keys]) => (
              <li key={label}>
                <span>{label}</span>
                {keys.map((key) => (
                  <kbd key={key}>{key}</kbd>
                ))}
              </li>
            ),
          )}
        </ul>
        <Button onClick={toggleTheme}>Toggle dark mode</Button>
        <a href="../docs" target="_blank" rel="noopener">
          HTTP API
        </a>
        <a href="licences.txt" target="_blank" rel="noopener">
          Licenses
        </a>
        <SignOutButton />
      </div>
    </>
  );
}

function toggleTheme(): void {
  const { dataset } = document.documentElement;
  const isDark = dataset.theme
    ? dataset.theme === 'dark'
    : matchMedia('(prefers-color-scheme: dark)').matches;
  dataset.theme = isDark ? 'light' : 'dark';
}
