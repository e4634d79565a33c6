import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { isSoakTest } from '@colonnade/test-support/generated-cases';
import { type Browser, chromium, type Page } from 'playwright-core';

/** The headless shell comes first, because the full browser spends CPU time on its toolbars even when it is headless. */
const BROWSERS = ['chromium-headless-shell', 'chromium', 'chromium-browser', 'google-chrome'];
const folders = (process.env.PATH ?? '').split(path.delimiter);
const executablePath = BROWSERS.flatMap((name) => folders.map((dir) => path.join(dir, name))).find(
  existsSync,
);

/** The reason to skip browser tests, or false if they can run. */
export const browserSkipReason = executablePath === undefined && 'there is no chromium on PATH';

export const DESKTOP = { width: 1440, height: 900 };
const TABLET = { width: 768, height: 1024 };
export const PHONE = { width: 390, height: 844 };

/** Starts a headless Chromium with host name resolution disabled. */
export function launchBrowser(): Promise<Browser> {
  if (browserSkipReason) throw new Error(browserSkipReason);
  const disableFlags = ['gpu', 'quic', 'background-networking', 'component-update', 'sync'].map(
    (name) => `--disable-${name}`,
  );
  const args = [
    ...disableFlags,
    '--no-first-run',
    '--no-proxy-server',
    '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1',
  ];
  return chromium.launch({ executablePath, args });
}

export type ConsoleTab = Awaited<ReturnType<typeof openTab>>;

/**
 * Opens a tab for the console of the pillar-api at `url`. `problems` collects script errors, CSP violations and requests
 * to other origins.
 */
export async function openTab(browser: Browser, url: string) {
  const page = await browser.newPage({ viewport: DESKTOP, timezoneId: 'UTC', reducedMotion: 'reduce' });
  page.setDefaultTimeout(45_000);
  const problems: string[] = [];
  const addresses: string[] = [];
  page.on('pageerror', (error) => problems.push(error.message));
  page.on(
    'console',
    (message) => /^Failed to load resource|^\[DOM\]/u.test(message.text()) || problems.push(message.text()),
  );
  page.on('framenavigated', (frame) => addresses.push(frame.url()));
  page.on('request', (request) =>
    (request.url().startsWith(`${url}/`) ? addresses : problems).push(request.url()),
  );
  const button = (name: string | RegExp) => page.getByRole('button', { name, exact: true });
  return {
    page,
    problems,
    addresses,
    button,
    /** Finds the first list row that contains `text`. */
    row: (text: string | RegExp) => page.locator('.list [role=option]', { hasText: text }).first(),
    waitForText: (text: string | RegExp, options?: { timeout: number }) =>
      page.getByText(text).filter({ visible: true }).first().waitFor(options),
    /** Opens a screen from scratch without reloading the page. */
    async goTo(screen: string) {
      await page.evaluate("location.hash = '#/nowhere'");
      await page.getByText('There is no such screen').waitFor();
      await page.evaluate(`location.hash = ${JSON.stringify(`#/${screen}`)}`);
    },
    async signIn(token: string, screen = '') {
      await page.goto('about:blank');
      await page.context().clearCookies();
      await page.goto(`${url}/console/#/${screen}`);
      await page.getByLabel('API token').fill(token);
      const hasDrafts = (await page.getByText(/unsaved drafts? in this tab/u).count()) > 0;
      await button('Sign in').click();
      if (!hasDrafts) return;
      // The drafts that an earlier test left behind may be another user's.
      const discard = button(/^Discard .*, and continue$/u);
      await discard
        .or(button(/^Account/u))
        .or(page.locator('.signin .alarm'))
        .first()
        .waitFor();
      if (await discard.isVisible()) await discard.click();
    },
  };
}

const AXE_SCRIPT = `axe.run({ preload: false, resultTypes: ['violations'] }).then(({ violations }) => violations
  .filter(({ impact }) => impact === 'serious' || impact === 'critical')
  .map(({ id, nodes }) => id + ': ' + nodes[0].html))`;
export const OVERFLOW_SCRIPT = `[...document.querySelectorAll('html, #app, main, .why, .feed, .detail, .trio > *, dialog')]
  .filter((element) => element.scrollWidth > element.clientWidth).map((element) => 'too wide: ' + element.tagName + '.' + element.className)`;

/**
 * Reports horizontal scrolling on a desktop, a tablet and a phone, and serious axe violations in light mode. The soak run
 * also runs axe in dark mode and on the phone.
 */
export async function findAccessibilityProblems(page: Page): Promise<string[]> {
  if (!(await page.evaluate("'axe' in window")))
    await page.evaluate(await readFile(new URL(import.meta.resolve('axe-core')), 'utf8'));
  const problems: string[] = [];
  for (const [colorScheme, size] of [
    ['light', DESKTOP],
    ['dark', DESKTOP],
    ['dark', PHONE],
  ] as const) {
    await page.emulateMedia({ colorScheme });
    await page.setViewportSize(size);
    const viewportProblems = [
      ...(isSoakTest || colorScheme === 'light' ? await page.evaluate<string[]>(AXE_SCRIPT) : []),
      ...(await page.evaluate<string[]>(OVERFLOW_SCRIPT)),
    ];
    problems.push(...viewportProblems.map((problem) => `${colorScheme}, ${size.width}: ${problem}`));
  }
  await page.setViewportSize(TABLET);
  problems.push(
    ...(await page.evaluate<string[]>(OVERFLOW_SCRIPT)).map((problem) => `${TABLET.width}: ${problem}`),
  );
  await page.setViewportSize(DESKTOP);
  return problems;
}

/** Selects the parts of a page that are still loading. */
export const LOADING = '.skeleton, [aria-busy=true]';

/** Waits until nothing on the page is loading. */
export async function waitUntilLoaded(page: Page): Promise<void> {
  // The sign-in page has a heading too, and stays up until the token has been checked.
  await page.locator('main:not(.door) h1').waitFor();
  await page.locator(LOADING).first().waitFor({ state: 'detached' });
}
