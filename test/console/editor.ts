import type { Locator, Page } from 'playwright-core';

/** The text field of the console's editor. */
export function editorField(page: Page): Locator {
  return page.getByLabel('Value', { exact: true });
}

/** The lines of the editor that are in sight. */
export async function editorText(page: Page): Promise<string> {
  await editorField(page).waitFor();
  return (await page.locator('.cm-line').allTextContents()).join('\n');
}
