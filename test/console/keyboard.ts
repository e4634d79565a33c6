import assert from 'node:assert/strict';
import type { Locator } from 'playwright-core';
import type { Tab } from './browser.ts';

const MOST_TABS = 80;

/** Helpers that operate the console with the keyboard alone. */
export function keyboardOf(tab: () => Tab) {
  const focused = (target: Locator) => target.and(tab().page.locator(':focus'));
  const field = (label: string) => tab().page.getByRole('dialog').getByLabel(label, { exact: true }).last();
  async function tabTo(target: Locator): Promise<void> {
    await target.and(tab().page.locator(':not(:disabled)')).waitFor();
    for (let presses = 0; (await focused(target).count()) === 0; presses++) {
      assert.ok(presses < MOST_TABS, `Tab does not reach ${target}`);
      await tab().page.keyboard.press('Tab');
    }
  }
  return {
    focused,
    field,
    tabTo,
    press: (key: string) => tab().page.keyboard.press(key),
    type: (text: string) => tab().page.keyboard.insertText(text),
    async activate(name: string | RegExp): Promise<void> {
      await tabTo(tab().button(name).last());
      await tab().page.keyboard.press('Enter');
    },
    /** Types into a field of the open dialog. */
    async enter(label: string, text: string): Promise<void> {
      await tabTo(field(label));
      await tab().page.keyboard.insertText(text);
    },
  };
}
