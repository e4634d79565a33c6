import type { Browser } from 'playwright-core';
import { openTab, waitUntilLoaded } from '../../console/browser.ts';
import type { StepCost, Workplace } from './workplace.ts';

/** The console's screens, each with what it must read more of in a larger estate, if anything. */
export const SCREENS: readonly { address: string; needs?: string }[] = [
  { address: 'overview', needs: 'every minion' },
  { address: 'minions', needs: 'every minion' },
  { address: 'minions/east/t07-app1-0.example' },
  { address: 'minions/east/t07-app1-0.example?key=nginx' },
  { address: 'collections', needs: 'every collection' },
  { address: 'collections/t07.app1' },
  { address: 'collections/east.secrets', needs: 'every lookup secret' },
  { address: 'proposals' },
  { address: 'activity' },
  { address: 'health' },
  { address: 'tokens' },
  { address: 'system/masters' },
  { address: 'system/generations' },
  { address: 'system/tasks' },
  { address: 'system/events', needs: 'every service' },
];

/** Returns a function that measures what the servers spend on the requests of one screen. */
export async function signInToConsole(browser: Browser, { stack, measure }: Workplace) {
  const tab = await openTab(browser, stack.api.url);
  await measure(async () => {
    await tab.signIn(stack.secrets.adminToken, 'nowhere');
    await tab.waitForText('There is no such screen');
  });
  return async (address: string): Promise<StepCost> => {
    const cost = await measure(async () => {
      await tab.goTo(address);
      await tab.page.getByText('There is no such screen').waitFor({ state: 'detached' });
      await waitUntilLoaded(tab.page);
    });
    // An open screen keeps polling, which would be charged to the next step.
    await tab.goTo('nowhere');
    return { ...cost, silenceMs: 0 };
  };
}
