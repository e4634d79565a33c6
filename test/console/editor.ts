import type { Locator, Page } from 'playwright-core';

export function getEditorField(page: Page): Locator {
  return page.getByLabel('Value', { exact: true });
}

/** Returns the lines that are visible in the editor. */
export async function readEditorText(page: Page): Promise<string> {
  await getEditorField(page).waitFor();
  return (await page.locator('.cm-line').allTextContents()).join('\n');
}
