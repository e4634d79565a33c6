/**
 * Returns a version's section of the changelog, with links that work outside the repository.
 * @param base the URL of the folder that holds the changelog, ending in a slash
 * @throws Error if the section is missing or empty
 */
export function extractReleaseNotes(changelog: string, version: string, base: string): string {
  const section = changelog.split(/^## /mu).find((text) => text.startsWith(`${version}\n`));
  const notes = section?.slice(version.length).trim();
  if (!notes)
    throw new Error(`CHANGELOG.md says nothing about ${version}. Add a section named "## ${version}".`);
  return notes.replace(/(?<=\]\()[^)\s]+(?=\))/gu, (link) => new URL(link, `${base}CHANGELOG.md`).href);
}
