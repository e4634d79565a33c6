export function checkReadmes(files: readonly string[]): string[] {
  const knownFiles = new Set(files);
  const folders = new Set(files.flatMap((file) => /^(?:packages|services)\/[^/]+(?=\/)/.exec(file) ?? []));
  return [...folders]
    .filter((folder) => !knownFiles.has(`${folder}/README.md`))
    .map((folder) => `${folder}: no README.md`);
}
