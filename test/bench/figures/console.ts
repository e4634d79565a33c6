import { createEstateWriter, startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { type ConsoleTab, launchBrowser, openTab, waitUntilLoaded } from '../../console/browser.ts';
import { BIG_MINION_SCREEN, fillFleet, fillShopEstate, MASTER, writeHook } from '../../console/estate.ts';
import type { BenchFigure, BenchRow } from '../figure.ts';
import { computeSpread } from '../measure.ts';

/** With `isEveryRound`, the goal applies to the worst round rather than the median. */
type Trial = { what: string; goalMs: number; isEveryRound?: true; run: (round: number) => Promise<number> };

/**
 * Scrolls from the first key to the last at 200 px per frame. The result is rounded because the browser's timestamps
 * have 0.1 ms of jitter.
 */
const LONGEST_FRAME_SCRIPT = `(async () => {
  const frame = () => new Promise(requestAnimationFrame);
  const list = document.querySelector('.list');
  const end = list.scrollHeight;
  let longest = 0;
  for (let top = 200, last = await frame(); top < end; top += 200) {
    list.scrollTop = top;
    const now = await frame();
    longest = Math.max(longest, now - last);
    last = now;
  }
  if (!list.textContent.includes('"port": 2999')) throw new Error('the list did not scroll to its last key');
  return Math.round(longest);
})()`;

/** Measures the console's response times as a user experiences them. */
export const consoleFigure: BenchFigure = {
  name: 'console',
  about: 'the console in Chromium, with 50,000 minions and a minion with 3,000 keys',
  async measure({ repeats, report }) {
    await using world = await startTestStack({ exchangePort: 0, syncAlways: true });
    await fillShopEstate(world);
    await fillFleet(world);
    await using browser = await launchBrowser();
    const tab = await openTab(browser, world.stack.api.url);
    await tab.signIn(world.stack.secrets.adminToken, 'minions');
    await tab.waitForText(/50,0\d\d/u);
    const rows: BenchRow[] = [];
    for (const { what, goalMs, isEveryRound, run } of [
      ...createReadTrials(tab),
      ...createLiveTrials(tab, world),
    ]) {
      report(what);
      const ours = computeSpread(await Array.fromAsync({ length: repeats }, (_, round) => run(round)));
      rows.push({
        what: `console, ${what}`,
        unit: 'ms',
        better: 'lower',
        ours,
        goal: {
          text: `≤ ${goalMs} ms${isEveryRound ? ' in every round' : ''}`,
          met: (isEveryRound ? ours.max : ours.median) <= goalMs,
        },
      });
    }
    return rows;
  },
};

function createReadTrials(tab: ConsoleTab): Trial[] {
  const filter = (screen: string) => async (round: number) => {
    await tab.goTo(screen);
    await tab.waitForText(/50,0\d\d/u);
    await tab.page.getByLabel('Filter by name').focus();
    return await measureUntilVisible(tab, `node-${9999 - round}.example`, () =>
      tab.page.keyboard.insertText(`e-${9999 - round}.`),
    );
  };
  const open = async () => {
    await tab.goTo('nowhere');
    const ms = await measureUntilVisible(tab, 'backup_window', () =>
      tab.page.evaluate(`location.hash = '#/${BIG_MINION_SCREEN}'`),
    );
    await waitUntilLoaded(tab.page);
    return ms;
  };
  return [
    { what: 'first rows of 3,000 keys', goalMs: 1000, run: open },
    {
      what: 'longest frame while scrolling',
      goalMs: 50,
      isEveryRound: true,
      run: () => open().then(() => tab.page.evaluate<number>(LONGEST_FRAME_SCRIPT)),
    },
    { what: 'filter of 50,000 minions', goalMs: 300, run: filter('minions') },
    { what: 'filter of 50,000 members', goalMs: 300, run: filter('collections/fleet') },
  ];
}

function createLiveTrials(tab: ConsoleTab, world: TestStack): Trial[] {
  const write = createEstateWriter(world.api);
  const change = async (round: number) => {
    await tab.goTo('activity');
    await waitUntilLoaded(tab.page);
    return await measureUntilVisible(tab, 'Show 1 new', () =>
      write.pillar({ tgt_type: 'collection', collection_id: 'shops' }, `key_${round}`, 1n),
    );
  };
  const fail = async (round: number) => {
    await tab.goTo('health');
    await writeHook(world, 'exit 1');
    return await measureUntilVisible(tab, `new-${round}.example`, () =>
      write.minion(MASTER, `new-${round}.example`, []),
    );
  };
  return [
    { what: 'a change is announced', goalMs: 2000, run: change },
    { what: 'a failed hook is named', goalMs: 10_000, run: fail },
  ];
}

/** Returns the milliseconds from `act` until the first frame that shows `text`. Gives up after a minute. */
async function measureUntilVisible(
  { page }: ConsoleTab,
  text: string,
  act: () => Promise<unknown>,
): Promise<number> {
  const startedMs = performance.now();
  await act();
  await page.evaluate(`(async () => {
    const end = Date.now() + 60000;
    do await new Promise(requestAnimationFrame);
    while (Date.now() < end && !document.body.textContent.includes(${JSON.stringify(text)}));
  })()`);
  return performance.now() - startedMs;
}
