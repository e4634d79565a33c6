import type { Locator, Page } from 'playwright-core';

export function editorField(page: Page): Locator {
  return page.getByLabel('Value', { exact: true });
}

/** Returns the lines that are visible in the editor. */
export async function editorText(page: Page): Promise<string> {
  await editorField(page).waitFor();
  return (await page.locator('.cm-line').allTextContents()).join('\n');
}
