const ESCAPES: Readonly<Record<string, string>> = { t: '\t', n: '\n', r: '\r', f: '\f' };

/** Reads default-directive-names.conf, a Java properties file that maps `ID` or `ID/VERSION` to a name. */
export function parseDefaultDirectiveNames(text: string): ReadonlyMap<string, string> {
  const names = new Map<string, string>();
  let entry = '';
  for (const line of [...text.split(/\r\n|\r|\n/u), '']) {
    if (entry === '' && /^\s*[#!]/u.test(line)) continue;
    entry += line.trimStart();
    // An odd number of backslashes at the end continues the line.
    if (/(?<!\\)(?:\\\\)*\\$/u.test(entry)) {
      entry = entry.slice(0, -1);
      continue;
    }
    const [, key, name] = /^((?:\\.|[^\\=:\s])*)\s*[=:]?\s*(.*)$/su.exec(entry) ?? [];
    if (key && name) names.set(decodeEscapes(key), decodeEscapes(name).trimEnd());
    entry = '';
  }
  return names;
}

function decodeEscapes(text: string): string {
  return text.replaceAll(/\\(?:u([0-9a-fA-F]{4})|(.))/gu, (_, hex: string | undefined, char: string) =>
    hex === undefined ? (ESCAPES[char] ?? char) : String.fromCharCode(Number.parseInt(hex, 16)),
  );
}
