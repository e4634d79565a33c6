import assert from 'node:assert/strict';
import type { Locator } from 'playwright-core';
import type { ConsoleTab } from './browser.ts';

const MAX_TAB_PRESSES = 80;

/** Helpers that operate the console with the keyboard alone. */
export function createKeyboard(getTab: () => ConsoleTab) {
  const focused = (target: Locator) => target.and(getTab().page.locator(':focus'));
  const field = (label: string) =>
    getTab().page.getByRole('dialog').getByLabel(label, { exact: true }).last();
  async function tabTo(target: Locator): Promise<void> {
    await target.and(getTab().page.locator(':not(:disabled)')).waitFor();
    for (let presses = 0; (await focused(target).count()) === 0; presses++) {
      assert.ok(presses < MAX_TAB_PRESSES, `Tab does not reach ${target}`);
      await getTab().page.keyboard.press('Tab');
    }
  }
  return {
    focused,
    field,
    tabTo,
    press: (key: string) => getTab().page.keyboard.press(key),
    type: (text: string) => getTab().page.keyboard.insertText(text),
    async activate(name: string | RegExp): Promise<void> {
      await tabTo(getTab().button(name).last());
      await getTab().page.keyboard.press('Enter');
    },
    /** Types into a field of the open dialog. */
    async enter(label: string, text: string): Promise<void> {
      await tabTo(field(label));
      await getTab().page.keyboard.insertText(text);
    },
  };
}
