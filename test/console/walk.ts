// Visits every screen that the console offers a user, and opens its forms without submitting them.
import { eventually } from '@colonnade/test-support/eventually';
import type { Request } from 'playwright-core';
import { type ConsoleTab, LOADING } from './browser.ts';

/** The buttons that only open a form or show something. */
const HARMLESS_BUTTON =
  /…$|^(Change|Set here|Rename|Move|Seal|Delete|New pillar|Replace|Rotate|Reveal.*|Put back .*|Restore|Check access|Before the previous change)$/u;
const ERROR_TEXT =
  /Could not (load|find|check|preview|read)|are not marked|Not done|There is no such screen/u;

/** `failures` collects the failed requests. Errors that the page shows go to the tab's `problems`. */
export function createWalker({ page, problems, goTo }: ConsoleTab) {
  const pending = new Set<Request>();
  page.on('request', (request) => new URL(request.url()).pathname === '/changes' || pending.add(request));
  page.on('requestfinished', (request) => pending.delete(request));
  /** The page shows the same message whatever kept a request from getting a response, so reports add Chromium's reason. */
  const networkErrors = new Set<string>();
  page.on('requestfailed', (request) => {
    pending.delete(request);
    const reason = request.failure()?.errorText;
    if (reason !== undefined && reason !== 'net::ERR_ABORTED') networkErrors.add(reason);
  });
  page.on('framenavigated', (frame) => frame.url() === 'about:blank' && pending.clear());
  const failures: string[] = [];
  page.on('response', (response) => {
    if (response.status() >= 400)
      failures.push(`${response.status()} ${response.request().method()} ${response.url()} on ${page.url()}`);
  });

  async function settle(): Promise<void> {
    await eventually('the page to settle', async () => {
      if (pending.size > 0) return false;
      await page.evaluate('new Promise((resolve) => requestAnimationFrame(() => setTimeout(resolve)))');
      // No request is pending while a screen is between two that it sends in turn.
      return pending.size === 0 && (await page.locator(LOADING).count()) === 0;
    });
  }

  /** Reports an error or a denial that the page shows. */
  async function check(): Promise<void> {
    await settle();
    const text = await page.evaluate<string>(
      "document.querySelector('.instead[role=alert]') ? 'Could not load: ' + document.querySelector('.instead').innerText : document.body.innerText",
    );
    const error = text.split('\n').find((line) => ERROR_TEXT.test(line));
    if (error !== undefined) problems.push([`${error} on ${page.url()}`, ...networkErrors].join(', '));
    networkErrors.clear();
  }

  const readScreen = () => new URL(page.url()).hash.slice(2);
  async function open(screen: string): Promise<void> {
    await goTo(screen);
    await settle();
  }

  /** Clicks the elements in the page itself, which costs far less than moving the mouse. */
  const click = (selector: string, index: number) =>
    page.evaluate(`document.querySelectorAll(${JSON.stringify(selector)})[${index}]?.click()`);
  const readAll = (selector: string, property: string) =>
    page.evaluate<string[]>(
      `[...document.querySelectorAll(${JSON.stringify(selector)})].map((node) => node.${property})`,
    );

  /**
   * @param clicks false to follow only links, which is much cheaper
   * @returns the screens that were visited, and the buttons that each one offered
   */
  async function walk(starts: readonly string[], clicks = true): Promise<Map<string, string[]>> {
    const buttonsByScreen = new Map<string, string[]>();
    const queue = new Map(starts.map((start) => [toScreenKey(start), start]));
    const enqueue = (screen: string) =>
      queue.has(toScreenKey(screen)) || queue.set(toScreenKey(screen), screen);
    const clicked = new Set<string>();
    for (const [key, screen] of queue) {
      await open(screen);
      await check();
      for (const hash of await readAll('a[href^="#/"]', 'hash')) enqueue(hash.slice(2));
      const buttons = (await readAll('main button', 'textContent.trim() || node.ariaLabel || ""')).map(
        (label) => label.trim(),
      );
      buttonsByScreen.set(key, buttons);
      if (!clicks) continue;

      const targets = [
        ...(await readAll('main [role=option]', 'textContent')).map((label, index) => ({
          selector: 'main [role=option]',
          label,
          index,
        })),
        ...(await readAll('main button.chip', 'textContent')).map((label, index) => ({
          selector: 'main button.chip',
          label: label.replace(/\d+$/u, ''),
          index,
        })),
        ...buttons
          .map((label, index) => ({ selector: 'main button', label, index }))
          .filter(({ label }) => HARMLESS_BUTTON.test(label)),
      ];
      for (const { selector, label, index } of targets) {
        // Each row and each button is tried once for each kind of screen.
        const id = `${key.split(/[/?]/u)[0]} ${key.includes('/')} ${label}`;
        if (clicked.has(id)) continue;
        clicked.add(id);
        await click(selector, index);
        await check();
        enqueue(readScreen());
        if (selector === 'main button') await page.keyboard.press('Escape');
        await open(screen);
      }
    }
    return buttonsByScreen;
  }

  return { walk, open, check, failures };
}

/** Of a screen's query, only the view matters. */
function toScreenKey(screen: string): string {
  const [path = '', query] = screen.split('?');
  const show = path.includes('/') ? null : new URLSearchParams(query).get('show');
  return show === null ? path : `${path}?show=${show}`;
}
