import type { Output } from '../terminal/output.ts';

type Imported = { kind?: unknown; name?: unknown; value?: unknown; is_secret?: unknown };

const SECRET_NAME = /passw|passphrase|secret|token|(?:^|[^a-z]|api|private)(?:key|pass|pwd)$/iu;
const MOST_NAMED = 20;

/** Warns of plain pillars whose name, or a key in whose value, sounds like a secret. @param how makes them secrets */
export function warnOfSecrets(out: Pick<Output, 'note'>, records: readonly Imported[], how: string): void {
  const plain = records.filter(({ kind, is_secret }) => kind === 'pillar' && is_secret !== true);
  const names = [
    ...new Set(plain.filter(({ name, value }) => soundsSecret(String(name), value)).map(({ name }) => name)),
  ];
  if (names.length === 0) return;
  const more = names.length > MOST_NAMED ? ` and ${names.length - MOST_NAMED} more` : '';
  out.note(
    `warning: these pillars may hold secrets, and would be stored readable: ${names.slice(0, MOST_NAMED).join(', ')}${more}. To encrypt them, ${how}`,
  );
}

function soundsSecret(key: string, value: unknown): boolean {
  if (value === null || typeof value === 'boolean') return false;
  return (
    SECRET_NAME.test(key) ||
    (typeof value === 'object' && Object.entries(value).some((entry) => soundsSecret(...entry)))
  );
}
